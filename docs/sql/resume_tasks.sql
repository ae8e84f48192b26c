select pgqueue.enqueue('report', fairness_key => 'tenant:13');
select pgqueue.pause_tasks(fairness_key => 'tenant:13');
-- example
select pgqueue.resume_tasks(fairness_key => 'tenant:13');
