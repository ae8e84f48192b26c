-- Checks that a JSON value's text form is at most p_max_bytes long. Returns the error message, or null if the value fits. p_what labels the
-- value in the message.
--
-- Converting to text is usually fast, but numbers such as 1e131000 and 0e-16383 take 16 bytes as jsonb and thousands as text. So if the
-- jsonb value is larger than 4000 bytes, the function first adds up the text lengths of such numbers. If they alone exceed p_max_bytes, it
-- rejects the value without converting it. A value of up to 4000 bytes is converted directly: it cannot hold many such numbers, and
-- searching for them would cost more than the conversion.
--
-- The expression p_value #> '{}' decompresses the value, so that pg_column_size reports its full size.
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
	-- The JSON path in this condition is a fast but rough test for extreme numbers. It matches any number above 1e100 or below 1e-100, and
	-- so also matches every negative number. The path in the next statement compares absolute values, so it selects only huge numbers, tiny
	-- numbers and zeros.
	if pg_column_size(p_value #> '{}') > 4000 and p_value @@ '$.**{last} > 1e100 || $.**{last} < 1e-100' then
		v_extreme := jsonb_path_query_array(p_value, '$.**{last} ? (@.abs() > 1e100 || @.abs() < 1e-100)');
		-- Add up the text lengths of the numbers in v_extreme, starting with the zeros. A zero can be long, as 0e-16383 is, but ordinary
		-- zeros are common. To avoid converting each to text, use its scale (the number of digits after the decimal point) as its length.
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
