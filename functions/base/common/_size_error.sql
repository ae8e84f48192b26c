-- Checks that a JSON value's text form is at most p_max_bytes long, and that it is not nested too deeply. Returns the error message, or
-- null if the value fits. p_what labels the value in the message. p_stored: the value comes from the database, so it may have any nesting.
-- Its numbers have been checked before, and searching it could overflow the stack.
--
-- Converting to text is usually fast, but numbers such as 1e131000 and 0e-16383 take 16 bytes as jsonb and thousands as text. So if the
-- jsonb value is larger than 4000 bytes, the function first adds up the text lengths of such numbers. If they alone exceed p_max_bytes, it
-- rejects the value without converting it. A value of up to 4000 bytes is converted directly: it cannot hold many such numbers, and
-- searching for them would cost more than the conversion. Nor can it be nested too deeply, because each level takes 8 bytes.
--
-- The expression p_value #> '{}' decompresses the value, so that pg_column_size reports its full size.
create or replace function pgqueue._size_error(
	p_what text, p_value jsonb, p_max_bytes integer default 1048576, p_stored boolean default false)
returns text
language plpgsql
stable
strict
parallel safe
as $$
declare
	v_bytes bigint;
	v_huge jsonb[];
	v_number jsonb;
begin
	if pg_column_size(p_value #> '{}') > 4000 then
		-- As jsonb, a value is at most about four times as large as its text. A larger one is refused unread, because the searches below
		-- need memory for each element.
		if pg_column_size(p_value #> '{}') > 5 * p_max_bytes::bigint + 4000 then
			return format('%s has more than the %s bytes that are allowed', p_what, p_max_bytes);
		elsif not p_stored
			and p_value @? 'strict $.**{ {{- template "max nesting" -}} } ? (@.type() == "array" || @.type() == "object")' then
			return format('%s is nested more than {{ template "max nesting" }} levels deep', p_what);
		-- This is a fast but rough test for extreme numbers, which also matches zero and every negative number.
		elsif not p_stored and p_value @@ '$.**{last} > 1e100 || $.**{last} < 1e-100' then
			-- The scale of a number is how many digits it has after the decimal point. jsonb_path_query would take quadratic time here.
			select sum(scale(l.leaf::numeric)), array_agg(l.leaf) filter (where abs(l.leaf::numeric) > 1e100) into v_bytes, v_huge
			from jsonb_array_elements(jsonb_path_query_array(p_value, 'strict $.**{last}')) l (leaf)
			where jsonb_typeof(l.leaf) = 'number';
			foreach v_number in array coalesce(v_huge, '{}') loop
				exit when v_bytes > p_max_bytes;
				v_bytes := v_bytes + octet_length(trunc(v_number::numeric)::text);
			end loop;
			if v_bytes > p_max_bytes then
				return format('%s has, with its numbers written out, more than the %s bytes that are allowed', p_what, p_max_bytes);
			end if;
		end if;
	end if;
	v_bytes := octet_length(p_value::text)::bigint;
	if v_bytes > p_max_bytes then
		return format('%s has %s bytes, at most %s are allowed', p_what, v_bytes, p_max_bytes);
	end if;
	return null;
end
$$;
