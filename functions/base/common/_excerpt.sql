-- Returns the first 100 characters of a JSON value, for an error message. For a value of more than 1000 bytes it returns only the type,
-- such as "a long array". Taking an excerpt requires converting the whole value to text, and that text can be far larger than the stored
-- value (see _size_error).
create or replace function pgqueue._excerpt(p_value jsonb)
returns text
language sql
immutable
parallel safe
as $$ select case when pg_column_size(p_value #> '{}') > 1000 then 'a long ' || jsonb_typeof(p_value) else left(p_value::text, 100) end $$;
