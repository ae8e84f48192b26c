-- An interval as the length that comparisons give it, in which a month has 30 days and a day 24 hours. Limits are checked by comparison,
-- so only this length is known to be within them: the parts of '100000 years -36000000 days' overflow a timestamp.
create or replace function pgqueue._nominal(p_value interval)
returns interval
language plpgsql
immutable
parallel safe
as $$
begin
	-- extract(epoch) gives a year 5.25 days more than 12 months have.
	return (extract(epoch from p_value) - extract(year from p_value) * 453600)::double precision * interval '1 second';
end
$$;
