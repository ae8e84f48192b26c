-- Whether the text form of a JSON value is within a size limit; null for a null value. Small values avoid the cost of calling _size_error.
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
