-- Compares the stored counts of archived tasks with a full scan of task_history, and returns each queue, type and status for which they
-- differ. missing: the actual number minus the stored one.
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
