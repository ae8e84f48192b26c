-- Whether the text form of a JSON value has at most p_max_bytes. Returns null if p_value is SQL NULL. A value whose binary form has up to
-- 4000 bytes is simply converted to text, which is cheaper than calling _size_error. A larger value goes to _size_error, which guards
-- against numbers that are short in binary but huge as text, such as 1e100000.
create or replace function pgqueue._fits(p_value jsonb, p_max_bytes integer)
returns boolean
language sql
stable
parallel safe
as $$
select case
	when pg_column_size(p_value #> '{}') > 4000 then pgqueue._size_error('', p_value, p_max_bytes) is null
	else octet_length(p_value::text) <= p_max_bytes
end
$$;
