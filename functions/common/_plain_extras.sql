-- The part of _plain for members that many requests do without.
create or replace function pgqueue._plain_extras(p_metadata jsonb, p_resource_keys text[])
returns boolean
language sql
stable
parallel safe
as $$
select pgqueue._size_error('metadata', p_metadata, 65536) is null
	-- An array's text has quotes around the elements that are empty or unusual.
	and (p_resource_keys::text ~ '^{[^{}"*]*}$' and p_resource_keys::text !~ E'[\u0001-\u001f\u007f-\u009f]' and octet_length(p_resource_keys::text) <= 512
		and cardinality(p_resource_keys) <= 16 and array_position(p_resource_keys, null) is null) is not false
$$;
