-- Compares the stored counts of archived tasks with a full scan of task_history, and returns each combination of queue, task type and
-- status whose stored count is wrong. The column "missing" is the actual number of tasks minus the stored count.
create or replace function pgqueue._miscounted(p_namespace text)
returns table (queue text, name text, status pgqueue.task_status, missing bigint)
language sql
stable
as $$
select c.queue, c.name, c.status, sum(c.tasks)::bigint
from (
	select t.queue, t.name, t.status, count(*) as tasks from pgqueue.task_history t where t.namespace = p_namespace group by 1, 2, 3
	union all
	select a.queue, a.name, a.status, -a.tasks from pgqueue._archived a where a.namespace = p_namespace
) c
group by 1, 2, 3
having sum(c.tasks) <> 0
$$;
