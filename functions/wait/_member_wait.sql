-- The reason of a task that needs the success of a member that ended unsuccessfully.
create or replace function pgqueue._member_wait(p_member_id uuid)
returns text
language sql
immutable
parallel safe
as $$ select 'member ' || p_member_id::text $$;
