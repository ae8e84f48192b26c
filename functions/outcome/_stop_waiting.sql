-- For wait => false: makes lock waits fail with 55P03 after 100 ms. Returns the previous limit, which the caller restores with _limit_waits.
-- The limit is not zero, because calls such as cancel and set_progress lock a running task briefly.
create or replace function pgqueue._stop_waiting()
returns text
language plpgsql
volatile
as $$
declare
	v_previous constant text := current_setting('lock_timeout');
begin
	perform pgqueue._limit_waits('100ms');
	return v_previous;
end
$$;
