select pgqueue.enqueue('send_mail', max_attempts => 1);
select pgqueue.fail(id, lease_number, 'connection refused') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
-- Until next_id is null, repeat with before => next_id.
-- Skip and discard duplicates, unless one key stands for different work each time.
select (select count(pgqueue.retry(id)) from pgqueue.list_retryable(f.task_ids, skip_duplicates => true) id) as retried,
	(select count(pgqueue.discard(task_id)) from pgqueue.explain_duplicates(array(select pgqueue.list_retryable(f.task_ids)))
		where coalesce(holder_id, newer_id) is not null and not awaited) as discarded,
	cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', max_tasks => 10000, time_limit => '1 minute') f;
