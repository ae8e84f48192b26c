-- Whether task p_task_id waits for the members of its group to succeed or settle, and the group is sealed (closed to new members).
-- p_waits: the task's wait reasons (see _group_wait).
create or replace function pgqueue._waits_for_members(p_task_id uuid, p_waits text[])
returns boolean
language sql
immutable
parallel safe
as $$ select p_waits && array[pgqueue._group_wait(p_task_id, 'success'), pgqueue._group_wait(p_task_id, 'end')]
	and pgqueue._group_wait(p_task_id, 'open') <> all (p_waits) $$;
