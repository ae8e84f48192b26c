-- Returns when the passing of time next gives a resource key more free capacity, or null if only an outcome can.
--
-- For a rate, the time is rounded up to 2% of its period, but at most to 0.1 seconds, so that one step of the sweep serves many tasks and
-- keys. While most of the rate is unused and the sweep finds no task to wake (p_woke), it is at least 0.1 seconds away.
create or replace function pgqueue._next_opening(p_capacity pgqueue._key_capacity, p_woke boolean, p_now timestamptz)
returns timestamptz
language plpgsql
stable
parallel safe
as $$
declare
	r alias for p_capacity;
	v_step interval;
	v_at timestamptz;
begin
	if r.per is null or r.closed_until > p_now then
		return r.opens_at;
	end if;
	v_step := greatest(least(r.per / 50, interval '0.1 seconds'), interval '1 ms');
	v_at := greatest(coalesce(r.opens_at, r.grows_at), p_now + case when r.opens_at is null and 2 * r.budget > r.rate and not p_woke
		then interval '0.1 seconds' else interval '1 microsecond' end);
	return date_bin(v_step, v_at - interval '1 microsecond', timestamptz 'epoch') + v_step;
end
$$;
