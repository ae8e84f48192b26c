select pgqueue.enqueue('report', fairness_key => 'tenant:13');
select pgqueue.pause_tasks(fairness_key => 'tenant:13');
-- example
select queue, task_name, fairness_key, waiting from pgqueue.list_pauses();
