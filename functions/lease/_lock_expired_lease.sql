-- Returns whether an expired or ended lease has tasks to reclaim now. If so, it locks the lease, so that a concurrent heartbeat waits for
-- the result. A heartbeat in progress gets 100 ms to commit. After that, its session counts as stalled, and the tasks are reclaimed without
-- the lock. p_heartbeat_age: see _lock_running.
create or replace function pgqueue._lock_expired_lease(p_lease pgqueue.lease, p_now timestamptz, p_heartbeat_age interval)
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_has_tasks boolean;
begin
	begin
		v_has_tasks := pgqueue._lock_running(p_lease.namespace, p_lease.id, p_heartbeat_age, 1, null) is not null;
		raise no_data_found; -- unlocks the task, which comes after the lease in the lock order
	exception when no_data_found then
		if not v_has_tasks or p_lease.closed_at is not null then
			return v_has_tasks;
		end if;
	end;
	begin
		perform pgqueue._set_lock_timeout('100ms');
		perform from pgqueue.lease l
		where l.namespace = p_lease.namespace and l.id = p_lease.id and (l.expires_at > p_now) is not true
		for no key update;
		if not found then
			raise no_data_found; -- it was renewed, and is locked although it no longer matches
		end if;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
		return true;
	exception
		when lock_not_available then
			return true;
		when no_data_found then
			return false;
	end;
end
$$;
