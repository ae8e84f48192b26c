-- Whether a key is valid; null for a null key. The planner inlines this function, so it is cheaper than _key_error, which names the rule
-- that a key breaks.
create or replace function pgqueue._valid_key(p_key text)
returns boolean
language sql
immutable
parallel safe
as $$ select octet_length(p_key) <@ int4range '[1,512]' and p_key !~ E'[\u0001-\u001f\u007f-\u009f]' $$;
