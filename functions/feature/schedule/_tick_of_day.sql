-- Returns a cron schedule's first tick (scheduled time) after p_after on the date p_day in the zone p_zone, or null. The day's ticks are
-- all combinations of p_hours and p_minutes. p_hours must be sorted.
--
-- p_every_hour is true if the cron expression's hour field starts with *, 0/ or 00/. It decides what happens when daylight saving time
-- starts or ends. If it is true, ticks follow the wall clock: a skipped time has no tick, and a repeated time has two. If it is false, each
-- tick occurs once: a skipped time is shifted forward by the length of the gap, and a repeated time has a tick only at its second
-- occurrence.
create or replace function pgqueue._tick_of_day(
	p_day date, p_hours integer[], p_minutes integer[], p_zone text, p_after timestamptz, p_every_hour boolean)
returns timestamptz
language plpgsql
immutable
parallel safe
as $$
declare
	v_now timestamp := p_after at time zone p_zone;
	v_hour integer := case when v_now >= p_day then extract(hour from v_now)::integer else -1 end;
	-- v_hour is the local hour of p_after, or -1 if p_after is before p_day. v_next is the next hour in p_hours, or 23 if there is none.
	-- Only the hours from v_hour to v_next need to be searched. If the clocks change on p_day, ticks can be shifted or repeated, so
	-- v_dst_margin extends the search by two hours in both directions.
	v_next integer := coalesce(p_hours[width_bucket(v_hour, p_hours) + 1], 23);
	v_dst_margin integer := case when (p_day + 1)::timestamp at time zone p_zone - p_day::timestamp at time zone p_zone
		= interval '24 hours'
		then 0 else 2 end;
begin
	return (
		select min(t.tick)
		from unnest(p_hours) h
		cross join unnest(p_minutes) m
		cross join lateral (select p_day + make_interval(hours => h, mins => m) as local_time offset 0) c
		cross join lateral (
			select c.local_time at time zone p_zone as tick
			union all
			-- When clocks go back, a local time can occur twice, and AT TIME ZONE above returns the second occurrence. Compute the first
			-- occurrence by using the previous day's UTC offset.
			select (c.local_time - interval '24 hours') at time zone p_zone + interval '24 hours' where p_every_hour
		) t
		where h between v_hour - v_dst_margin and v_next + v_dst_margin and t.tick > p_after
			and (not p_every_hour or t.tick at time zone p_zone = c.local_time));
end
$$;
