-- The class of a resource key or fairness key, as tenant:* is that of tenant:42; null for a key without a colon.
create or replace function pgqueue._class(p_key text)
returns text
language sql
immutable
parallel safe
as $$ select nullif(left(p_key, strpos(p_key, ':')), '') || '*' $$;
