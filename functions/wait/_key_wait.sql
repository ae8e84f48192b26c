-- The wait reason of a task that needs a free slot of a resource key.
create or replace function pgqueue._key_wait(p_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'key ' || p_key $$;
