-- Expands p_field, one field of a cron expression, to its sorted values, or raises an error if it is invalid. p_name identifies the field,
-- such as 'day of week'. p_min and p_max are its lowest and highest value. p_names lists the names of its values, such as the months,
-- starting at p_min.
-- Cron's L (last) is returned as a negative value. In the day of month, -1 means the month's last day. In the day of week, -1 to -7 mean
-- the month's last Monday to its last Sunday.
create or replace function pgqueue._cron_field(p_name text, p_field text, p_min integer, p_max integer, p_names text[] default '{}')
returns integer[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_weekdays boolean := p_name = 'day of week';
	v_item text;
	v_lower text;
	v_part text[]; -- the item's first value, last value and step, as in 8-18/2
	v_from integer;
	v_to integer;
	v_values integer[] := array[]::integer[];
begin
	foreach v_item in array string_to_array(p_field, ',') loop
		v_lower := lower(v_item collate "C");
		if p_name = 'day of month' and v_lower = 'l' then
			v_values := v_values || -1;
			continue;
		elsif v_weekdays and v_lower ~ '^([0-7]|sun|mon|tue|wed|thu|fri|sat)l$' then
			v_values := v_values || -coalesce(nullif(pgqueue._cron_value(left(v_lower, -1), p_min, p_names), 0), 7);
			continue;
		end if;
		v_part := regexp_match(v_lower, E'^(?:\\*|([a-z]+|[0-9]{1,2})(?:-([a-z]+|[0-9]{1,2}))?)(?:/([0-9]{1,4}))?$');
		v_from := case when v_part[1] is null then p_min else pgqueue._cron_value(v_part[1], p_min, p_names) end;
		v_to := case
			-- At the end of a range, as in fri-sun, Sunday is 7. The test for 'sun' does not check v_weekdays, so a range that ends in
			-- "sun" ends at 7 in the other cron fields too. This behavior is kept because schedules that are already stored may rely on it.
			when v_part[2] = 'sun' or v_weekdays and v_part[2] in ('sund', 'sunda', 'sunday') then 7
			when v_part[2] is not null then pgqueue._cron_value(v_part[2], p_min, p_names)
			when v_part[1] is null then p_max
			when v_part[3] is null then v_from
			-- As in Go's robfig/cron, a range of weekdays with a step but no end stops at Saturday (6), although p_max is 7 (Sunday). For
			-- example, mon/2 means Monday, Wednesday and Friday.
			when v_weekdays then greatest(v_from, 6)
			else p_max
		end;
		if v_part is null or v_part[3]::integer = 0 or (v_from between p_min and v_to and v_to <= p_max) is not true then
			raise exception using errcode = '22023',
				message = format('%s %s is not valid in a cron expression%s', p_name, to_jsonb(v_item), case
					when v_weekdays and v_lower = 'l' then ': L alone could mean Saturday or Sunday'
					when v_lower ~ '#|^([0-9]+|l)w$|^l-' then ': #, W and offsets from L are not supported'
					when v_part[2] is not null and v_from > v_to then ': the range runs backwards'
				end),
				hint = format(
					'Write values from %s to %s%s, ranges such as %s-%s, steps such as */2 or %s-%s/2, or a list of these with commas.',
					p_min, p_max,
					case when p_names <> '{}' then format(' or %s to %s', left(p_names[1], 3), left(p_names[cardinality(p_names)], 3)) end,
					p_min + 1, p_min + 5, p_min + 1, p_min + 5);
		end if;
		v_values := v_values || array(select generate_series(v_from, v_to, coalesce(v_part[3]::integer, 1)));
	end loop;
	return case when strpos(p_field, ',') = 0 then v_values else array(select distinct v from unnest(v_values) v order by v) end;
end
$$;
