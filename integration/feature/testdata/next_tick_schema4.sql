-- The cron parser as released in schema 4, for differential tests. Do not edit.
create schema released;
create or replace function released._cron_field(p_name text, p_field text, p_least integer, p_most integer, p_names text[] default '{}')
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
				message = format('%s %s is not understood in a cron expression', p_name, to_jsonb(v_item)),
				hint = format('Write values from %s to %s%s, ranges such as %s-%s, steps such as */2 or %s-%s/2, or a list of these with commas.', p_least, p_most,
					case when p_names <> '{}' then format(' or %s to %s', p_names[1], p_names[cardinality(p_names)]) end, p_least + 1, p_least + 5, p_least + 1, p_least + 5);
		end if;
		v_values := v_values || array(select generate_series(v_from, v_to, coalesce(v_part[3]::integer, 1)));
	end loop;
	return case when strpos(p_field, ',') = 0 then v_values else array(select distinct v from unnest(v_values) v order by v) end;
end
$$;
create or replace function released._tick_of_day(
	p_day date, p_hours integer[], p_minutes integer[], p_zone text, p_after timestamptz, p_every_hour boolean)
returns timestamptz
language plpgsql
immutable
parallel safe
as $$
declare
	v_now timestamp := p_after at time zone p_zone;
	v_hour integer := case when v_now >= p_day then extract(hour from v_now)::integer else -1 end;
	-- The first tick is in this hour or the next one that has any. Only on a day of another length can one from two hours away come before it.
	v_next integer := coalesce(p_hours[width_bucket(v_hour, p_hours) + 1], 23);
	v_around integer := case when (p_day + 1)::timestamp at time zone p_zone - p_day::timestamp at time zone p_zone = interval '24 hours' then 0 else 2 end;
begin
	return (
		select min(t.tick)
		from unnest(p_hours) h
		cross join unnest(p_minutes) m
		cross join lateral (select p_day + make_interval(hours => h, mins => m) as shown offset 0) c
		cross join lateral (
			select c.shown at time zone p_zone as tick
			union all
			select (c.shown - interval '24 hours') at time zone p_zone + interval '24 hours' where p_every_hour -- the first of two such times
		) t
		where h between v_hour - v_around and v_next + v_around and t.tick > p_after
			and (not p_every_hour or t.tick at time zone p_zone = c.shown));
end
$$;
create or replace function released.next_tick(
	cron text,
	zone text default null,
	after timestamptz default null)
returns timestamptz
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_zone text := coalesce(next_tick.zone, 'UTC');
	v_after timestamptz := coalesce(next_tick.after, now());
	v_fields text[] := regexp_split_to_array(btrim(case lower(next_tick.cron) when '@hourly' then '0 * * * *' when '@daily' then '0 0 * * *'
		when '@midnight' then '0 0 * * *' when '@weekly' then '0 0 * * 0' when '@monthly' then '0 0 1 * *' when '@yearly' then '0 0 1 1 *'
		when '@annually' then '0 0 1 1 *' else next_tick.cron end), '\s+');
	v_minutes integer[];
	v_hours integer[];
	v_days integer[];
	v_months integer[];
	v_weekdays integer[];
	v_every_hour boolean := v_fields[2] ~ '^\*';
	v_either_day boolean := v_fields[3] !~ '^\*' and v_fields[5] !~ '^\*';
	v_day date;
	v_last date;
	v_by_date boolean;
	v_by_weekday boolean;
	v_tick timestamptz;
begin
	if cardinality(v_fields) is distinct from 5 then
		raise exception using errcode = '22023', message = format('cron is %s, it must have five fields', coalesce(to_jsonb(next_tick.cron)::text, 'null')),
			hint = 'They are minute, hour, day of month, month and day of week. Or write @hourly, @daily, @weekly, @monthly or @yearly.';
	elsif v_zone !~ '^(UTC|[A-Z][A-Za-z_]+(/[A-Za-z_-]+)+|Etc/GMT([+-]?\d|[+]1[0-2]|-1[0-4]))$' then
		-- An abbreviation means a fixed distance from UTC, and the server takes nearly anything with a digit for the description of a zone.
		raise exception using errcode = '22023', message = format('zone is %s, it must be a region such as Europe/Berlin, or UTC', to_jsonb(v_zone));
	elsif (v_after >= '0001-01-01 UTC' and v_after < '9900-01-01 UTC') is not true then
		raise exception using errcode = '22023', message = format('after is %s, it must be a time in the years 1 to 9899', v_after);
	end if;
	v_minutes := released._cron_field('minute', v_fields[1], 0, 59);
	v_hours := released._cron_field('hour', v_fields[2], 0, 23);
	v_days := released._cron_field('day of month', v_fields[3], 1, 31);
	v_months := released._cron_field('month', v_fields[4], 1, 12, '{jan,feb,mar,apr,may,jun,jul,aug,sep,oct,nov,dec}');
	v_weekdays := released._cron_field('day of week', v_fields[5], 0, 7, '{sun,mon,tue,wed,thu,fri,sat}');

	v_day := (v_after at time zone v_zone)::date;
	v_last := v_day + 15000; -- 29 February falls on each weekday within 40 years
	while v_tick is null loop
		v_by_date := extract(day from v_day) = any (v_days);
		v_by_weekday := extract(dow from v_day) = any (v_weekdays) or extract(isodow from v_day) = any (v_weekdays);
		if v_day > v_last then
			raise exception using errcode = '22023', message = format('cron is %s, and there is no such day', to_jsonb(next_tick.cron));
		elsif extract(month from v_day) <> all (v_months) then
			v_day := (date_trunc('month', v_day::timestamp) + interval '1 month')::date;
			continue;
		elsif v_by_date and v_by_weekday or v_either_day and (v_by_date or v_by_weekday) then
			v_tick := released._tick_of_day(v_day, v_hours, v_minutes, v_zone, v_after, v_every_hour);
		end if;
		v_day := v_day + 1;
	end loop;
	return v_tick;
end
$$;
