select error, tasks, last_at, task_names from pgqueue.list_errors(since => now() - interval '1 day');

-- Fix the cause, then retry the tasks.
select count(pgqueue.retry(id))
from pgqueue.find_tasks('{FAILED}', error => 'connection refused by # port #', max_tasks => 1000) f, unnest(f.task_ids) id;
