-- Returns the wait reason (see _is_wait) of a task that is blocked because a required member of its group did not succeed.
create or replace function pgqueue._member_wait(p_member_id uuid)
returns text
language sql
immutable
parallel safe
as $$ select 'member ' || p_member_id::text $$;
