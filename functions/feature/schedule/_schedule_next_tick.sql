-- Returns a schedule's first tick (scheduled time) after p_after. For a schedule with an interval, that is next_at plus a whole number of
-- intervals, so late runs cause no drift.
create or replace function pgqueue._schedule_next_tick(p_schedule pgqueue.schedule, p_after timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
begin
	if p_schedule.cron is not null then
		return pgqueue._next_tick(p_schedule.cron, p_schedule.zone, p_after);
	end if;
	return pgqueue._add_delay(p_schedule.next_at,
		pgqueue._normalize_interval(p_schedule.every)
			* (floor(extract(epoch from p_after - p_schedule.next_at) / extract(epoch from p_schedule.every)) + 1)::double precision);
end
$$;
