-- Returns the first time after p_after (default now) that matches a cron expression in a time zone, or raises an error if either is
-- invalid. This is the implementation of the public function next_tick, but without that function's limit of 1000 bytes on the expression,
-- so that a longer expression stored by an earlier release keeps running.
create or replace function pgqueue._next_tick(p_cron text, p_zone text, p_after timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
declare
	v_parts text[] := pgqueue._cron_parts(p_cron);
	v_zone text := coalesce(v_parts[1], pgqueue._cron_zone(p_zone), 'UTC');
	v_after timestamptz := coalesce(p_after, pgqueue._now());
	v_fields text[] := string_to_array(case lower(v_parts[2] collate "C") when '@hourly' then '0 * * * *' when '@daily' then '0 0 * * *'
		when '@midnight' then '0 0 * * *' when '@weekly' then '0 0 * * 0' when '@monthly' then '0 0 1 * *' when '@yearly' then '0 0 1 1 *'
		when '@annually' then '0 0 1 1 *' else replace(v_parts[2], '?', '*') end, ' ');
	v_minutes integer[];
	v_hours integer[];
	v_days integer[];
	v_months integer[];
	v_weekdays integer[];
	v_every_hour boolean := v_fields[2] ~ E'^(\\*|00?/)';
	-- As in standard cron, if both the day of month and the day of week are restricted, a day needs to match only one of them.
	v_either_day boolean := v_fields[3] !~ E'^\\*' and v_fields[5] !~ E'^\\*';
	v_from timestamp;
	v_until timestamp;
	v_day date;
	v_last date;
	v_by_date boolean;
	v_by_weekday boolean;
	v_found record;
	v_tick timestamptz;
begin
	if (v_after >= '0001-01-01 UTC' and v_after < '9900-01-01 UTC') is not true then
		raise exception using errcode = '22023', message = format('after is %s, it must be a time in the years 1 to 9899', v_after);
	elsif v_parts[3] is not null then
		return pgqueue._add_delay(v_after, pgqueue._cron_every(v_parts[3]));
	elsif cardinality(v_fields) is distinct from 5 then
		raise exception using errcode = '22023',
			message = format('cron is %s, it must have five fields%s', coalesce(to_jsonb(p_cron)::text, 'null'),
				case when cardinality(v_fields) = 6 then ': the extra one could be seconds, a year or a command' end),
			hint = 'The fields are minute, hour, day of month, month and day of week. You can also use @hourly, @daily, @weekly, @monthly, '
				'@yearly or @every 90s.';
	elsif v_zone collate "C" !~* E'^(UTC|[a-z][a-z_]+(/[a-z_-]+)+|Etc/GMT([+-]?\\d|[+]1[0-2]|-1[0-4]))$'
			and lower(v_zone collate "C") <> all ('{
			cuba, egypt, eire, gb, hongkong, iceland, iran, israel, jamaica, japan, libya, nz, poland, portugal, prc, roc, rok,
			singapore, turkey}') then
		-- Check the zone's form here, because PostgreSQL is too lenient: it reads an abbreviation as a fixed UTC offset, and accepts almost
		-- any text with a digit as a POSIX time zone. The list above holds the accepted region names that have no slash.
		raise exception using errcode = '22023',
			message = format('zone is %s, it must be a region such as Europe/Berlin, or UTC', pgqueue._excerpt(to_jsonb(v_zone))),
			hint = 'An abbreviation or offset does not say whether to follow daylight saving time.';
	end if;
	v_minutes := pgqueue._cron_field('minute', v_fields[1], 0, 59);
	v_hours := pgqueue._cron_field('hour', v_fields[2], 0, 23);
	v_days := pgqueue._cron_field('day of month', v_fields[3], 1, 31);
	v_months := pgqueue._cron_field('month', v_fields[4], 1, 12,
		'{january,february,march,april,may,june,july,august,september,october,november,december}');
	v_weekdays := pgqueue._cron_field('day of week', v_fields[5], 0, 7, '{sunday,monday,tuesday,wednesday,thursday,friday,saturday}');

	-- Search the wall-clock times from v_from to v_until. Near a change of the clocks, their ticks can be out of order, also across
	-- midnight, so the search begins earlier and continues past the first tick that it finds.
	v_from := (v_after at time zone v_zone) - pgqueue._clock_shift(v_zone, v_after);
	v_day := v_from::date;
	v_last := v_day + 15000; -- search 41 years; the rarest date (29 February on a given weekday) recurs within 40 years
	while v_until is null or v_day < v_until loop
		v_by_date := extract(day from v_day) = any (v_days) or v_days[1] = -1 and extract(day from v_day + 1) = 1;
		v_by_weekday := extract(dow from v_day) = any (v_weekdays) or extract(isodow from v_day) = any (v_weekdays)
			or v_weekdays[1] < 0 and -extract(isodow from v_day) = any (v_weekdays) and extract(day from v_day + 7) <= 7;
		if v_day > v_last then
			raise exception using errcode = '22023', message = format('cron is %s, which matches no date', to_jsonb(p_cron));
		elsif extract(month from v_day) <> all (v_months) then
			v_day := (date_trunc('month', v_day::timestamp) + interval '1 month')::date;
			continue;
		elsif v_by_date and v_by_weekday or v_either_day and (v_by_date or v_by_weekday) then
			v_found := pgqueue._tick_of_day(v_day, v_hours, v_minutes, v_zone, v_after, v_from, v_every_hour);
			v_tick := least(v_tick, v_found.tick);
			v_until := least(v_until, v_found.until);
		end if;
		v_day := v_day + 1;
	end loop;
	return v_tick;
end
$$;
