-- Whether the text form of a JSON value has at most p_max_bytes; null for a null value. A value of up to 4000 bytes is measured directly,
-- which is cheaper than calling _size_error. A larger one needs that function's protection against numbers with a huge text form.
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
