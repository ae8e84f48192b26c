-- What is wrong with the size of a JSON value; null when nothing is. The size is that of its text, which for most values is quickly made. Not so with
-- numbers such as 1e131000 and 0e-16383: 16 bytes as jsonb, thousands as text. So in a value of more than 4000 bytes these are measured first. In a
-- smaller one they do little harm, and looking for them would take longer than writing the text. The operator #> gives the value uncompressed.
create or replace function pgqueue._size_error(p_what text, p_value jsonb, p_max_bytes integer default 1048576)
returns text
language plpgsql
stable
strict
parallel safe
as $$
declare
	v_bytes integer;
	v_extreme jsonb;
	v_number jsonb;
begin
	-- The comparison is quick and rough: negative numbers pass it too. The query behind it is exact.
	if pg_column_size(p_value #> '{}') > 4000 and p_value @@ '$.**{last} > 1e100 || $.**{last} < 1e-100' then
		v_extreme := jsonb_path_query_array(p_value, '$.**{last} ? (@.abs() > 1e100 || @.abs() < 1e-100)');
		-- Zeros are common, and their scale gives their length.
		select least(coalesce(sum(scale(n::numeric)), 0), p_max_bytes + 1)::integer into v_bytes
		from jsonb_array_elements(v_extreme) n
		where n::numeric = 0;
		for v_number in select jsonb_path_query(v_extreme, '$[*] ? (@ != 0)') loop
			exit when v_bytes > p_max_bytes;
			v_bytes := v_bytes + octet_length(v_number::text);
		end loop;
		if v_bytes > p_max_bytes then
			return format('%s has, with its numbers written out, more than the %s bytes that are allowed', p_what, p_max_bytes);
		end if;
	end if;
	v_bytes := octet_length(p_value::text);
	if v_bytes > p_max_bytes then
		return format('%s has %s bytes, at most %s are allowed', p_what, v_bytes, p_max_bytes);
	end if;
	return null;
end
$$;
