-- Hashes a task name and an active key to the value of unique_lock.key. Returns null if the active key is null. Task names and keys cannot
-- contain control characters, so the separator U+0001 distinguishes task "a" with key "bc" from task "ab" with key "c". Window keys use
-- U+0002.
create or replace function pgqueue._lock_key(p_task_name text, p_active_key text)
returns uuid
language sql
stable
parallel safe
as $$ select encode(substring(sha256(convert_to(p_task_name || E'\x01' || p_active_key, 'UTF8')) for 16), 'hex')::uuid $$;
