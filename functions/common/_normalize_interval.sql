-- Normalizes an interval to the length that comparisons assign to it, with 30 days per month and 24 hours per day. Limits are checked by
-- comparison, so only this length is known to be in range: the separate fields of '100000 years -36000000 days' overflow a timestamp.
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
