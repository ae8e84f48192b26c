-- Sets lock_timeout like _set_lock_timeout, but faster, and returns the previous value.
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
