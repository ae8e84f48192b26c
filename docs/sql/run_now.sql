select pgqueue.enqueue('charge');
select pgqueue.fail(id, lease_number, 'HTTP 503') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
-- Until next_id is null, repeat with before => next_id.
select (select count(run_after) from pgqueue.run_now(f.task_ids, spread => '5 minutes')) as due, f.next_id
from pgqueue.find_tasks('{RETRYING}', error_contains => 'HTTP 503', max_tasks => 10000) f;
