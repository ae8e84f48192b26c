-- Returns the wait reason (see _is_wait) of a task that waits for an earlier task in its sequence.
create or replace function pgqueue._sequence_wait(p_sequence_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'sequence ' || p_sequence_key $$;
