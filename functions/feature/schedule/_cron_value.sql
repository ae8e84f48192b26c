-- Converts a number or lowercase name in a cron field to its value, or returns null. Names may be abbreviated to three or more letters. The
-- first element of p_names has the value p_min.
create or replace function pgqueue._cron_value(p_word text, p_min integer, p_names text[])
returns integer
language plpgsql
immutable
parallel safe
as $$
begin
	if p_word ~ '^[0-9]' then
		return p_word::integer;
	end if;
	for i in 1 .. cardinality(p_names) loop
		if length(p_word) >= 3 and starts_with(p_names[i], p_word) then
			return p_min + i - 1;
		end if;
	end loop;
	return null;
end
$$;
