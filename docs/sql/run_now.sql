select pgqueue.enqueue('charge');
select pgqueue.fail(id, lease_number, 'HTTP 503') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
select f.next_id is not null as stopped_early, (select count(r.run_after) from pgqueue.run_now(f.task_ids, spread => '5 minutes') r) as tasks
from pgqueue.find_tasks('{RETRYING}', error_contains => 'HTTP 503', max_tasks => 10000, time_limit => '10 seconds') f;
