-- The resource key that a reason names; null for other kinds.
create or replace function pgqueue._waited_key(p_reason text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_reason like 'key %' then substring(p_reason from 5) end $$;
