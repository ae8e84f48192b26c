select pgqueue.pause_tasks(fairness_key => 'tenant:13');
