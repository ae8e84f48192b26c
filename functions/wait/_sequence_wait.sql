-- The wait reason of a task that is behind another one in its sequence.
create or replace function pgqueue._sequence_wait(p_sequence_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'sequence ' || p_sequence_key $$;
