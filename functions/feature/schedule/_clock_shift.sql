-- Returns how far the clocks of p_zone move in a change of its UTC offset, if p_at is within that same distance of the change. Otherwise
-- returns zero. Only at such a time can an earlier wall-clock time have a later tick, and it is never earlier by more than the result.
create or replace function pgqueue._clock_shift(p_zone text, p_at timestamptz)
returns interval
language plpgsql
immutable
parallel safe
as $$
declare
	v_shift interval := ((p_at + interval '24 hours') at time zone p_zone) - ((p_at - interval '24 hours') at time zone p_zone)
		- interval '2 days';
begin
	if v_shift <> interval '0' then
		v_shift := make_interval(secs => abs(extract(epoch from v_shift)));
		if ((p_at + v_shift) at time zone p_zone) - ((p_at - v_shift) at time zone p_zone) = 2 * v_shift then
			return interval '0';
		end if;
	end if;
	return v_shift;
end
$$;
