-- The reason of a task whose turn in its sequence has not come.
create or replace function pgqueue._sequence_wait(p_sequence_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'sequence ' || p_sequence_key $$;
