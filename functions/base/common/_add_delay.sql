-- Adds a delay to a time (see _add_in_utc). The function is STRICT so that the common case, a null delay, skips the call.
create or replace function pgqueue._add_delay(p_time timestamptz, p_delay interval)
returns timestamptz
language plpgsql
immutable strict
parallel safe
as $$
begin
	return pgqueue._add_in_utc(p_time, p_delay);
end
$$;
