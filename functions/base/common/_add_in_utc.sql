-- Adds an interval to a time in UTC, so that a day always has 24 hours. In the session's time zone, a day would have 23 or 25 when daylight
-- saving time starts or ends. The planner inlines this function. Use _add_delay if the interval is usually null, and in queries.
create or replace function pgqueue._add_in_utc(p_time timestamptz, p_interval interval)
returns timestamptz
language sql
immutable
parallel safe
as $$ select (p_time at time zone 'UTC' + p_interval) at time zone 'UTC' $$;
