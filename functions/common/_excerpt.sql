-- The beginning of a JSON value, for an error message. Of a large one only its type: its text may be much larger still, see _size_error.
create or replace function pgqueue._excerpt(p_value jsonb)
returns text
language sql
immutable
parallel safe
as $$ select case when pg_column_size(p_value #> '{}') > 1000 then 'a long ' || jsonb_typeof(p_value) else left(p_value::text, 100) end $$;
