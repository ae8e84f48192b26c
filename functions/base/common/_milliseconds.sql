-- Converts an interval to whole milliseconds. Returns null if the interval has months, years or a fraction of a millisecond. It also
-- returns null if the days field is a million or more, of either sign: adding that field to a timestamp could overflow, even if the hours
-- field cancels it out.
create or replace function pgqueue._milliseconds(p_value interval)
returns bigint
language sql
immutable
parallel safe
as $$
select case
	when date_trunc('month', p_value) = interval '0' and date_trunc('milliseconds', p_value) = p_value
		and abs(date_part('day', p_value)) < 1000000
	then (date_part('epoch', p_value) * 1000)::bigint
end
$$;
