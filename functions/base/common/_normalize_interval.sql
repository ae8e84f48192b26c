-- Returns an equal interval without month and day fields, counting 30 days per month and 24 hours per day, as interval comparisons do.
-- Callers validate their interval arguments with such comparisons, which bound only the total and not each field.
-- For example, '100000 years -36000000 days' compares as zero, but adding its fields to a timestamp one by one overflows.
create or replace function pgqueue._normalize_interval(p_value interval)
returns interval
language plpgsql
immutable
parallel safe
as $$
begin
	-- extract(epoch) counts a year as 365.25 days, but interval comparisons count it as 360 days. Subtract the difference, which is 453600
	-- seconds per year.
	return (extract(epoch from p_value) - extract(year from p_value) * 453600)::double precision * interval '1 second';
end
$$;
