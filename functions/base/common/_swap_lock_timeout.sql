-- Sets lock_timeout until the transaction ends, and returns the previous value. Without Citus it uses set_config, which is faster than the
-- SET LOCAL of _set_lock_timeout.
create or replace function pgqueue._swap_lock_timeout(p_limit text)
returns text
language plpgsql
volatile
as $$
declare
	v_previous constant text := current_setting('lock_timeout');
begin
	if current_setting('citus.version', true) is not null then
		perform pgqueue._set_lock_timeout(p_limit);
		return v_previous;
	end if;
	return case when set_config('lock_timeout', p_limit, true) is not null then v_previous end;
end
$$;
