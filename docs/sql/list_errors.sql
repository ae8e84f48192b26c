select error, tasks, last_at, task_names from pgqueue.list_errors(since => now() - interval '1 day');

-- Fix the cause, then retry the tasks. Until next_id is null, repeat with before => next_id.
-- Skip and discard duplicates, unless one key stands for different work each time.
select (select count(pgqueue.retry(id)) from pgqueue.list_retryable(f.task_ids, skip_duplicates => true) id) as retried,
	(select count(pgqueue.discard(task_id)) from pgqueue.explain_duplicates(array(select pgqueue.list_retryable(f.task_ids)))
		where coalesce(holder_id, newer_id) is not null and not awaited) as discarded,
	cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', error => 'connection refused by # port #', max_tasks => 10000, time_limit => '1 minute') f;
