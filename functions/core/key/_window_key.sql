-- Hashes a task name and a window key to the value of unique_window.key. Returns null if the window key is null. _lock_key explains the
-- separator U+0002.
create or replace function pgqueue._window_key(p_task_name text, p_window_key text)
returns uuid
language sql
stable
parallel safe
as $$ select encode(substring(sha256(convert_to(p_task_name || E'\x02' || p_window_key, 'UTF8')) for 16), 'hex')::uuid $$;
