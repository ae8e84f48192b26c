select pgqueue.enqueue('send_mail', max_attempts => 1);
select pgqueue.fail(id, lease_number, 'connection refused') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
-- Until next_id is null, repeat with before => next_id.
-- If you reuse a key for different work, such as tenant:7 for each day's report, pass skip_duplicates => false.
select (select count(pgqueue.retry(id)) from pgqueue.list_retryable(f.task_ids) id) as retried,
	cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', max_tasks => 10000) f;
