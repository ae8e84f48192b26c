-- Returns the READY tasks that wait for other tasks. They have one of three kinds of wait reason (see _is_wait):
--   - task: the task waits for an older task with the same active key.
--   - member: the task waits for the retry of an unsuccessful member of its group.
--   - group: the task waits for its group to be sealed, or for the group's members to finish.
-- At most p_limit tasks of each kind are returned, or all of them if p_limit is null. The column "waits" has all of a task's wait reasons.
create or replace function pgqueue._dependent_tasks(p_namespace text, p_limit integer)
returns table (id uuid, name text, created_at timestamptz, run_after timestamptz, waits text[])
language sql
stable
parallel safe
as $$
select w.id, w.name, w.created_at, w.run_after, pgqueue._waits(w.waits_for, w.also_waits_for)
from unnest(array['task', 'member', 'group']) k (kind)
cross join lateral (
	select t.id, t.name, t.created_at, t.run_after, t.waits_for, t.also_waits_for
	from pgqueue.task_live t
	where t.namespace = p_namespace and pgqueue._is_wait(t.waits_for, k.kind) and t.status = 'READY'
	order by t.waits_for
	limit p_limit
) w
$$;
