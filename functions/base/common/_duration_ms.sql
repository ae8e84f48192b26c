-- Converts a window length, timeout or similar setting to milliseconds, or to 0 if it is invalid (see _duration_error). The function is
-- STRICT, so for a null argument PostgreSQL returns null without spending time on the body.
create or replace function pgqueue._duration_ms(p_value interval)
returns bigint
language plpgsql
immutable strict
parallel safe
as $$
begin
	return greatest(case when p_value <= interval '3650 days' then pgqueue._milliseconds(p_value) end, 0); -- greatest skips a null
end
$$;
