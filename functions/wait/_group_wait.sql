-- Returns the wait reason (see _is_wait) of a task that waits for its group. p_state is the condition that ends the wait:
--   - 'open': the group is sealed, which closes it to new members.
--   - 'success': all members have succeeded.
--   - 'end': all members have settled, successfully or not.
create or replace function pgqueue._group_wait(p_group_id uuid, p_state text)
returns text
language sql
immutable
parallel safe
as $$ select 'group ' || p_group_id::text || ' ' || p_state $$;
