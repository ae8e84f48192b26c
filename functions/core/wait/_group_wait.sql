-- Returns the wait reason (see _is_wait) of a task that waits for its group. p_state says what the task waits for:
--   - 'open': the group is still open to new members, and the task waits until it is sealed.
--   - 'success': the task waits until all members have succeeded.
--   - 'end': the task waits until all members have settled, successfully or not.
create or replace function pgqueue._group_wait(p_group_id uuid, p_state text)
returns text
language sql
immutable
parallel safe
as $$ select 'group ' || p_group_id::text || ' ' || p_state $$;
