-- The wait reason of a task that waits for its group. p_state says how long it waits: 'open' (until the group is sealed), 'success' (until
-- all members have succeeded) or 'end' (until all have ended).
create or replace function pgqueue._group_wait(p_group_id uuid, p_state text)
returns text
language sql
immutable
parallel safe
as $$ select 'group ' || p_group_id::text || ' ' || p_state $$;
