-- Converts an interval to whole milliseconds. Returns null if it has months, years or a fraction of a millisecond, or a million days or
-- more in its days field. That many days could overflow a timestamp, even if a negative hours field makes the total small.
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
