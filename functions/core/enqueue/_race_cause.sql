-- Returns the public cause (see _race_error) of a serialization failure or unique violation in an enqueue, from its PG_EXCEPTION_CONTEXT.
--
-- A serialization failure names no table, and catching it at each statement would cost subtransactions. So the cause depends on which
-- function was running. TestRaceCausesNameFunctions fails if one of those below is renamed, or lacks a comment that points here.
create or replace function pgqueue._race_cause(p_context text)
returns text
language sql
immutable
parallel safe
as $$
select case
	when p_context like '%._take_window(%' then 'window_changed'
	when p_context like '%._transfer_key(%' or p_context like '%._take_expired_key(%' then 'holder_changed'
	when p_context like '%._lock_sequences(%' or p_context like '%._append_to_sequences(%' then 'sequence_changed'
	else 'key_taken'
end
$$;
