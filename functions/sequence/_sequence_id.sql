-- The key of a sequence in sequence_lock and sequence_entry; null for none. No task name is empty, so it is never an active key's hash.
create or replace function pgqueue._sequence_id(p_sequence_key text)
returns uuid
language sql
stable
parallel safe
as $$ select pgqueue._lock_key('', p_sequence_key) $$;
