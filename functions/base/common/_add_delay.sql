-- Adds a delay to a time. It calculates in UTC, so that a day always has 24 hours. In the session's time zone, a day would have 23 or 25
-- when daylight saving time starts or ends. The function is STRICT so that the common case, a null delay, skips the call.
create or replace function pgqueue._add_delay(p_time timestamptz, p_delay interval)
returns timestamptz
language plpgsql
immutable strict
parallel safe
as $$
begin
	return (p_time at time zone 'UTC' + p_delay) at time zone 'UTC';
end
$$;
