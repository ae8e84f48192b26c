-- The wait reason shown for a task that is suspended in the step p_name: sleep NAME, signal NAME or children NAME. It is not stored in
-- waits_for, because a stored reason would keep the task from being claimed when the step's deadline arrives.
create or replace function pgqueue._step_wait(p_kind pgqueue.step_kind, p_name text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_kind = 'SLEEP' then 'sleep ' when p_kind = 'SIGNAL' then 'signal ' else 'children ' end || p_name $$;
