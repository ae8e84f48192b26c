select error, tasks, last_at, task_names from pgqueue.list_errors(since => now() - interval '1 day');

-- Fix the cause, then retry. Until next_id is null, repeat with before => next_id.
-- If you reuse a key for different work, such as tenant:7 for each day's report, pass skip_duplicates => false.
select (select count(pgqueue.retry(id)) from pgqueue.list_retryable(f.task_ids) id) as retried,
	cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', error => 'connection refused by # port #', max_tasks => 10000) f;
