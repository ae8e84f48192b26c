-- Returns a schedule's latest tick at or before p_until. p_schedule.next_at must already be due. It searches backwards in exponentially
-- growing steps, so that thousands of missed ticks cost little more than a few.
create or replace function pgqueue._latest_at(p_schedule pgqueue.schedule, p_until timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
declare
	v_back interval := interval '1 minute';
	v_latest timestamptz := p_schedule.next_at;
	v_next timestamptz;
begin
	loop
		v_next := pgqueue._next_at(p_schedule, greatest(p_schedule.next_at, p_until - v_back));
		exit when v_next <= p_until or p_until - v_back <= p_schedule.next_at;
		v_back := v_back * 8;
	end loop;
	while v_next <= p_until loop
		v_latest := v_next;
		v_next := pgqueue._next_at(p_schedule, v_next);
	end loop;
	return v_latest;
end
$$;
