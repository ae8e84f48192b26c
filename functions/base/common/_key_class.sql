-- The class of a resource key or fairness key, for example tenant:* for tenant:42. Null for a key without a colon.
create or replace function pgqueue._key_class(p_key text)
returns text
language sql
immutable
parallel safe
as $$ select nullif(left(p_key, strpos(p_key, ':')), '') || '*' $$;
