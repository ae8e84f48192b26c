-- Returns the hash that identifies a sequence key in sequence_lock and sequence_entry, or null if p_sequence_key is null. The hash is
-- computed like that of an active key, but with an empty task name. Real task names are never empty, so the result cannot equal the hash of
-- an active key.
create or replace function pgqueue._sequence_id(p_sequence_key text)
returns uuid
language sql
stable
parallel safe
as $$ select pgqueue._lock_key('', p_sequence_key) $$;
