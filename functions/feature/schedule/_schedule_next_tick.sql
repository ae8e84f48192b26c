-- Returns a schedule's first tick (scheduled time) after p_after. For a schedule with an interval, that is next_at plus a whole number of
-- intervals, so late runs cause no drift. Up to the moment when a schedule's times were changed, its ticks are those of its former times.
create or replace function pgqueue._schedule_next_tick(p_schedule pgqueue.schedule, p_after timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
declare
	v_times jsonb;
	v_until timestamptz;
	v_former pgqueue.schedule;
	v_tick timestamptz;
begin
	foreach v_times in array coalesce(p_schedule.former_times, '{}') loop
		v_until := (v_times ->> 'until')::timestamptz;
		continue when v_until <= p_after;
		v_former.cron := v_times ->> 'cron';
		v_former.zone := v_times ->> 'zone';
		v_former.every := make_interval(secs => (v_times ->> 'seconds')::double precision);
		v_former.next_at := p_schedule.next_at;
		v_tick := pgqueue._schedule_next_tick(v_former, p_after);
		if v_tick <= v_until then
			return v_tick;
		end if;
		p_after := v_until;
	end loop;
	if p_schedule.cron is not null then
		return pgqueue._next_tick(p_schedule.cron, p_schedule.zone, p_after);
	end if;
	return pgqueue._add_delay(p_schedule.next_at,
		pgqueue._normalize_interval(p_schedule.every)
			* (floor(extract(epoch from p_after - p_schedule.next_at) / extract(epoch from p_schedule.every)) + 1)::double precision);
end
$$;
