-- Returns the wait reason (see _is_wait) of a task that must not start until p_task_id, an older task with the same active key, has
-- settled. See _supersede and _take_expired_key.
create or replace function pgqueue._task_wait(p_task_id uuid)
returns text
language sql
immutable
parallel safe
as $$ select 'task ' || p_task_id::text $$;
