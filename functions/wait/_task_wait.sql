-- The wait reason of a LATEST follower, which waits until its predecessor has settled.
create or replace function pgqueue._task_wait(p_task_id uuid)
returns text
language sql
immutable
parallel safe
as $$ select 'task ' || p_task_id::text $$;
