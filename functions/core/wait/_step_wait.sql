-- Returns the text that shows users what a task waits for in its step p_name: 'sleep NAME', 'signal NAME' or 'children NAME'. Unlike other
-- wait reasons (see _is_wait), this text is not stored in waits_for. A task with a value in waits_for cannot be claimed, and this task must
-- be claimable when the step's deadline arrives.
create or replace function pgqueue._step_wait(p_kind pgqueue.step_kind, p_name text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_kind = 'SLEEP' then 'sleep ' when p_kind = 'SIGNAL' then 'signal ' else 'children ' end || p_name $$;
