-- Converts an interval to a plain number of seconds, counting 30 days per month and 24 hours per day, as interval comparisons do. Arguments
-- are validated by comparison, so only this total is known to be in range. For example, '100000 years -36000000 days' compares as zero, but
-- adding its fields to a timestamp one by one overflows.
create or replace function pgqueue._normalize_interval(p_value interval)
returns interval
language plpgsql
immutable
parallel safe
as $$
begin
	-- extract(epoch) counts a year as 365.25 days, which is 453600 seconds more than 12 months of 30 days.
	return (extract(epoch from p_value) - extract(year from p_value) * 453600)::double precision * interval '1 second';
end
$$;
