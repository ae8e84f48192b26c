-- Returns a cron schedule's first tick (scheduled time) after p_after among those of the date p_day in the zone p_zone, or null. The day's
-- ticks are all combinations of p_hours and p_minutes, which must be sorted.
-- p_from: only later wall-clock times can have a tick after p_after.
-- OUT until: only earlier wall-clock times can have a tick before the returned one. It may be on the next day.
--
-- p_every_hour is true if the cron expression's hour field starts with *, 0/ or 00/. It decides what happens when daylight saving time
-- starts or ends. If it is true, ticks follow the wall clock: a skipped time has no tick, and a repeated time has two. If it is false, each
-- tick occurs once: a skipped time is shifted forward by the length of the gap, and a repeated time has a tick only at its second
-- occurrence.
create or replace function pgqueue._tick_of_day(
	p_day date, p_hours integer[], p_minutes integer[], p_zone text, p_after timestamptz, p_from timestamp, p_every_hour boolean,
	out tick timestamptz, out until timestamp)
returns record
language plpgsql
immutable
parallel safe
as $$
declare
	v_hour integer;
	v_minute integer;
	v_local timestamp;
	v_first timestamptz;
	v_tick timestamptz;
begin
	if p_from > p_day then -- skip the hours that are over
		p_hours := p_hours[width_bucket(date_part('hour', p_from)::integer - 1, p_hours) + 1:];
	end if;
	foreach v_hour in array p_hours loop
		foreach v_minute in array p_minutes loop
			v_local := p_day + make_time(v_hour, v_minute, 0);
			continue when v_local <= p_from;
			if v_local >= until then
				return;
			end if;
			v_tick := v_local at time zone p_zone;
			if p_every_hour then
				continue when v_tick at time zone p_zone <> v_local;
				-- AT TIME ZONE returns the second occurrence of a repeated time. The first has the previous day's UTC offset.
				v_first := (v_local - interval '24 hours') at time zone p_zone + interval '24 hours';
				if v_first > p_after and v_first < v_tick and v_first at time zone p_zone = v_local then
					v_tick := v_first;
				end if;
			end if;
			if v_tick > p_after and (tick is null or v_tick < tick) then
				tick := v_tick;
				until := (tick at time zone p_zone) + pgqueue._clock_shift(p_zone, tick);
			end if;
		end loop;
	end loop;
end
$$;
