-- Returns a JSON value, or its first 100 characters, for an error message. A string is cut only if it is longer than any name or key. For
-- another value of more than 1000 bytes it returns only the type, such as "a long array". Taking an excerpt requires converting the whole
-- value to text, and that text can be far larger than the stored value (see _size_error).
create or replace function pgqueue._excerpt(p_value jsonb)
returns text
language sql
immutable
parallel safe
as $$
select case
	when jsonb_typeof(p_value) = 'string' then
		case when length(p_value #>> '{}') > 512 then left(p_value::text, 100) || '..."' else p_value::text end
	when pg_column_size(p_value #> '{}') > 1000 then 'a long ' || jsonb_typeof(p_value)
	else left(p_value::text, 100)
end
$$;
