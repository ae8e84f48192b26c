-- Returns a warning if a step in a cron expression is larger than the number of values in its field, as in */90 for minutes. It also warns
-- of a time zone that has no effect, because the schedule is an interval or because a CRON_TZ= prefix overrides p_zone. Otherwise returns
-- null. p_cron is null for an interval schedule.
create or replace function pgqueue._cron_warning(p_cron text, p_zone text)
returns text
language plpgsql
stable
parallel safe
as $$
declare
	v_parts text[] := pgqueue._cron_parts(left(p_cron, 1000));
	v_zone text := pgqueue._cron_zone(p_zone);
	v_steps text;
begin
	if p_cron is null or v_parts[3] is not null then
		return 'Zone ' || to_jsonb(coalesce(v_parts[1], v_zone))::text || ' has no effect, because an interval counts elapsed time.';
	end if;
	select string_agg(format('The step in %s %s exceeds the field''s %s values, so only its first value matches.',
		f.name, to_jsonb(i.item), f.size), ' ' order by f.field_number)
	into v_steps
	from (values (1, 'minute', 60), (2, 'hour', 24), (3, 'day of month', 31), (4, 'month', 12), (5, 'day of week', 7)) f (field_number,
		name, size)
	cross join lateral unnest(string_to_array(split_part(v_parts[2], ' ', f.field_number), ',')) i (item)
	where substring(i.item from '/([0-9]{1,4})$')::integer > f.size;
	return nullif(concat_ws(' ', v_steps || ' For a fixed interval, use @every.',
		case when lower(v_zone collate "C") <> lower(v_parts[1] collate "C") then
			format('Zone %s has no effect, because the expression sets %s.', pgqueue._excerpt(to_jsonb(v_zone)), to_jsonb(v_parts[1])) end),
				'');
end
$$;
