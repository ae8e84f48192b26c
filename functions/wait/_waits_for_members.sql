-- Whether the wait reasons p_waits show that a task's group is sealed, and that the task still waits for the members to succeed or end.
create or replace function pgqueue._waits_for_members(p_task_id uuid, p_waits text[])
returns boolean
language sql
immutable
parallel safe
as $$ select p_waits && array[pgqueue._group_wait(p_task_id, 'success'), pgqueue._group_wait(p_task_id, 'end')]
	and pgqueue._group_wait(p_task_id, 'open') <> all (p_waits) $$;
