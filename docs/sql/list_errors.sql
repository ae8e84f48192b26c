select error, tasks, last_at, task_names from pgqueue.list_errors(since => now() - interval '1 day');

-- Fix the cause, retry, then discard the duplicates. Until next_id is null, repeat each statement with before => next_id.
-- If you reuse a key for different work, such as tenant:7 for each day's report, leave out both skip_duplicates and the discard.
select (select count(pgqueue.retry(id)) from pgqueue.list_retryable(f.task_ids, skip_duplicates => true) id) as retried,
	cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', error => 'connection refused by # port #', max_tasks => 10000) f;

select (select count(pgqueue.discard(id)) from pgqueue.list_duplicates(f.task_ids) id) as discarded, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', error => 'connection refused by # port #', max_tasks => 10000) f;
