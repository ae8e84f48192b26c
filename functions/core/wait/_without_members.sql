-- Returns the wait reasons p_waits (see _is_wait) without those that make task p_task_id wait for the members of its group. If the task
-- also waits for the group to be sealed (closed to new members), that reason is kept.
create or replace function pgqueue._without_members(p_task_id uuid, p_waits text[])
returns text[]
language sql
immutable
parallel safe
as $$
select array_remove(array_remove(array_remove(p_waits, pgqueue._find_wait(p_waits, 'member')),
	pgqueue._group_wait(p_task_id, 'success')), pgqueue._group_wait(p_task_id, 'end'))
$$;
