-- Formats a duration for a message, as a whole number of days, hours, minutes or seconds, rounded down. It uses the largest unit that gives
-- a number of at least 2, or else seconds.
create or replace function pgqueue._format_duration(p_span interval)
returns text
language sql
immutable
parallel safe
as $$
select case
	when s.seconds >= 172800 then trunc(s.seconds / 86400) || ' days'
	when s.seconds >= 7200 then trunc(s.seconds / 3600) || ' hours'
	when s.seconds >= 120 then trunc(s.seconds / 60) || ' minutes'
	when trunc(s.seconds) = 1 then '1 second'
	else trunc(s.seconds) || ' seconds'
end
from (select extract(epoch from p_span) as seconds) s
$$;
