-- Returns p_waits without the reasons that make task p_task_id wait for the members of its group. The reason for an open group stays.
create or replace function pgqueue._without_members(p_task_id uuid, p_waits text[])
returns text[]
language sql
immutable
parallel safe
as $$
select array_remove(array_remove(array_remove(p_waits, pgqueue._find_wait(p_waits, 'member')),
	pgqueue._group_wait(p_task_id, 'success')), pgqueue._group_wait(p_task_id, 'end'))
$$;
