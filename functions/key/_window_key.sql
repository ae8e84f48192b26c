-- Hashes a window key to its key in unique_window. Returns null for a null key. See _lock_key.
create or replace function pgqueue._window_key(p_task_name text, p_window_key text)
returns uuid
language sql
stable
parallel safe
as $$ select encode(substring(sha256(convert_to(p_task_name || E'\x02' || p_window_key, 'UTF8')) for 16), 'hex')::uuid $$;
