-- Returns a schedule's latest tick (scheduled time) at or before p_until. p_schedule.next_at must not be after p_until. The function
-- searches backwards from p_until in exponentially growing steps, so that thousands of missed ticks cost little more than a few.
create or replace function pgqueue._schedule_latest_tick(p_schedule pgqueue.schedule, p_until timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
declare
	v_lookback interval := interval '1 minute';
	v_latest timestamptz := p_schedule.next_at;
	v_next timestamptz;
begin
	loop
		v_next := pgqueue._schedule_next_tick(p_schedule, greatest(p_schedule.next_at, p_until - v_lookback));
		exit when v_next <= p_until or p_until - v_lookback <= p_schedule.next_at;
		v_lookback := v_lookback * 8;
	end loop;
	while v_next <= p_until loop
		v_latest := v_next;
		v_next := pgqueue._schedule_next_tick(p_schedule, v_next);
	end loop;
	return v_latest;
end
$$;
