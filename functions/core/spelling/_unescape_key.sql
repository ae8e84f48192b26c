-- Returns the plain spelling of p_key, or null unless p_key is an escaped key of p_template.
create or replace function pgqueue._unescape_key(p_template text, p_key text)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	v_parts constant text[] := {{ template "parts of template" }};
	v_plain text := v_parts[1];
	v_rest text := substr(p_key, length(v_parts[1]) + 1);
	v_separator text;
	v_masked text;
begin
	if not starts_with(p_key, v_parts[1]) then
		return null;
	end if;
	for p in 3 .. cardinality(v_parts) - 1 by 2 loop
		-- Hide each escape behind as many control characters, which no key contains. The value then ends at the first separator.
		v_separator := left(v_parts[p], 1);
		v_masked := split_part(replace(replace(v_rest, E'\\\\', E'\x01\x01'), E'\\' || v_separator, E'\x02\x02'), v_separator, 1);
		v_rest := substr(v_rest, length(v_masked) + 1);
		if strpos(v_masked, E'\\') > 0 or not starts_with(v_rest, v_parts[p]) then
			return null;
		end if;
		v_plain := v_plain || replace(replace(v_masked, E'\x01\x01', E'\\'), E'\x02\x02', v_separator) || v_parts[p];
		v_rest := substr(v_rest, length(v_parts[p]) + 1);
	end loop;
	return v_plain || v_rest;
end
$$;
