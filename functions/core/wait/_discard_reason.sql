-- Returns an error text that explains why pgqueue discarded a task automatically. There are three causes: the task expired, a newer task
-- with the same active key superseded it (on_duplicate = LATEST), or a member of its group did not succeed. Returns null if the task is not
-- DISCARDED, or if a handler or operator discarded it.
create or replace function pgqueue._discard_reason(p_status pgqueue.task_status, p_waits_for text, p_superseded_by uuid, p_expired boolean)
returns text
language sql
immutable
parallel safe
as $$
select case when p_status = 'DISCARDED' then coalesce(case when p_expired then 'expired' end,
	'superseded by task ' || p_superseded_by::text,
	case when pgqueue._is_wait(p_waits_for, 'member') then p_waits_for || ' did not succeed' end) end
$$;
