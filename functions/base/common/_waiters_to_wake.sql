-- Returns the argument of _notify that wakes a queue's waiters for a task that is due at p_run_after, or null if none needs waking.
create or replace function pgqueue._waiters_to_wake(p_waiters pgqueue._waiter[], p_now timestamptz, p_run_after timestamptz)
returns text
language plpgsql
immutable
strict
parallel safe
as $$
declare
	w pgqueue._waiter;
	v_leases text;
begin
	foreach w in array p_waiters loop
		if not w.polling and w.until > p_now and greatest(p_run_after, p_now) - p_now < w.within then
			v_leases := concat(v_leases, {{ template "lease mark" }}, w.lease_id);
		end if;
	end loop;
	return v_leases;
end
$$;
