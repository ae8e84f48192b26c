-- Removes the wait reasons that make a task wait for the members of its group.
create or replace function pgqueue._without_members(p_task_id uuid, p_waits text[])
returns text[]
language sql
immutable
parallel safe
as $$
select array_remove(array_remove(array_remove(p_waits, pgqueue._find_wait(p_waits, 'member')),
	pgqueue._group_wait(p_task_id, 'success')), pgqueue._group_wait(p_task_id, 'end'))
$$;
