-- Returns the escaped keys of all combinations of values that p_template formats as the plain text p_key. For {$.a}:{$.b} and x:y:z, they
-- are x:y:z and x\:y:z. Their number grows quickly with the paths and separators, so it returns null after about p_max of them.
create or replace function pgqueue._escapings(p_template text, p_key text, p_max integer)
returns text[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_parts constant text[] := {{ template "parts of template" }};
	v_last constant integer := cardinality(v_parts);
	-- The ways to read the paths so far. Each has the escaped start of the key, and the plain text that remains.
	v_starts text[] := array[v_parts[1]];
	v_rests text[] := array[substr(p_key, length(v_parts[1]) + 1)];
	v_next_starts text[];
	v_next_rests text[];
	v_keys text[] := '{}'::text[];
	v_separator text;
	v_end integer;
	v_offset integer;
begin
	if not starts_with(p_key, v_parts[1]) or right(p_key, length(v_parts[v_last])) <> v_parts[v_last] then
		return v_keys;
	end if;
	for p in 3 .. v_last - 1 by 2 loop
		v_separator := left(v_parts[p], 1);
		v_next_starts := '{}'::text[];
		v_next_rests := '{}'::text[];
		for i in 1 .. cardinality(v_rests) loop
			v_end := 0;
			loop
				v_offset := strpos(substr(v_rests[i], v_end + 1), v_parts[p]);
				exit when v_offset = 0;
				v_end := v_end + v_offset;
				v_next_starts := array_append(v_next_starts,
					v_starts[i] || pgqueue._escape_value(left(v_rests[i], v_end - 1), v_separator) || v_parts[p]);
				v_next_rests := array_append(v_next_rests, substr(v_rests[i], v_end + length(v_parts[p])));
			end loop;
			if cardinality(v_next_rests) > p_max then
				return null;
			end if;
		end loop;
		v_starts := v_next_starts;
		v_rests := v_next_rests;
	end loop;
	for i in 1 .. cardinality(v_rests) loop
		if length(v_rests[i]) >= length(v_parts[v_last]) then
			v_keys := array_append(v_keys, v_starts[i] || v_rests[i]);
		end if;
	end loop;
	return v_keys;
end
$$;
