-- Whether a JSON value passes _size_error with the limit p_max_bytes. Returns null if p_value is SQL NULL.
--
-- A number such as 1e100000 is short as jsonb but huge as text, so converting a value with many such numbers to text is expensive. A value
-- of more than 4000 bytes as jsonb is therefore passed to _size_error, which checks for these numbers first. A smaller value cannot hold
-- many of them, so it is converted directly, which saves the function call.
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
