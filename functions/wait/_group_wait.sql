-- The reason of a task that waits for its group. p_state: open (for the seal), success (for all members to succeed) or end (for all to end).
create or replace function pgqueue._group_wait(p_group_id uuid, p_state text)
returns text
language sql
immutable
parallel safe
as $$ select 'group ' || p_group_id::text || ' ' || p_state $$;
