-- The values that a field of a cron expression stands for, in order. p_names: what else they may be called, the first name for p_least.
create or replace function pgqueue._cron_field(p_name text, p_field text, p_least integer, p_most integer, p_names text[] default '{}')
returns integer[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_item text;
	v_part text[]; -- from, to, step
	v_from integer;
	v_to integer;
	v_values integer[] := array[]::integer[];
begin
	foreach v_item in array string_to_array(p_field, ',') loop
		v_part := regexp_match(lower(v_item), '^(?:\*|([a-z]+|\d{1,2})(?:-([a-z]+|\d{1,2}))?)(?:/(\d{1,2}))?$');
		v_from := case when v_part[1] ~ '\d' then v_part[1]::integer when v_part[1] is null then p_least else array_position(p_names, v_part[1]) - 1 + p_least end;
		v_to := case when v_part[2] ~ '\d' then v_part[2]::integer when v_part[2] is not null then array_position(p_names, v_part[2]) - 1 + p_least
			when v_part[1] is null then p_most else v_from end;
		if v_part[2] = 'sun' then
			v_to := 7; -- the end of a week, as in fri-sun
		end if;
		if v_part is null or v_part[3]::integer = 0 or v_part[3] is not null and v_part[1] is not null and v_part[2] is null
				or (v_from between p_least and v_to and v_to <= p_most) is not true then
			raise exception using errcode = '22023',
				message = format('%s %s is not valid in a cron expression', p_name, to_jsonb(v_item)),
				hint = format('Write values from %s to %s%s, ranges such as %s-%s, steps such as */2 or %s-%s/2, or a list of these with commas.', p_least, p_most,
					case when p_names <> '{}' then format(' or %s to %s', p_names[1], p_names[cardinality(p_names)]) end, p_least + 1, p_least + 5, p_least + 1, p_least + 5);
		end if;
		v_values := v_values || array(select generate_series(v_from, v_to, coalesce(v_part[3]::integer, 1)));
	end loop;
	return case when strpos(p_field, ',') = 0 then v_values else array(select distinct v from unnest(v_values) v order by v) end;
end
$$;
