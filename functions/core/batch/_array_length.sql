-- Returns the length of a JSON array, -1 for any other JSON value (including JSON null), and null for SQL null.
create or replace function pgqueue._array_length(p_value jsonb)
returns integer
language sql
immutable
parallel safe
as $$ select case when jsonb_typeof(p_value) = 'array' then jsonb_array_length(p_value) when p_value is not null then -1 end $$;
