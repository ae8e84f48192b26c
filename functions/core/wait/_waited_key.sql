-- Extracts the resource key from a wait reason that _key_wait has built. Returns null for other kinds of reason.
create or replace function pgqueue._waited_key(p_reason text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_reason like 'key %' then substring(p_reason from 5) end $$;
