-- Returns whether p_lease has tasks that can be reclaimed now. The caller passes a lease that has expired or has been ended (see
-- _end_lease). If the lease has reclaimable tasks and is not closed, the function locks the lease's row, so that a concurrent heartbeat
-- waits until the caller's transaction ends.
--
-- If a heartbeat has already locked the row, the function waits up to 100 ms. If the heartbeat renews the lease and commits in that time,
-- the result is false. If the wait times out, the heartbeat's session is assumed to be stalled, and the result is true although this
-- function has not locked the row.
--
-- p_renewed_at: see _lock_running.
create or replace function pgqueue._lock_expired_lease(p_lease pgqueue.lease, p_now timestamptz, p_renewed_at timestamptz)
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_has_tasks boolean;
begin
	begin
		v_has_tasks := pgqueue._lock_running(p_lease.namespace, p_lease.id, p_renewed_at, p_now, 1, null) is not null;
		-- Roll back to unlock the task that _lock_running locked. Waiting for the lease's row while holding a task's lock could deadlock
		-- (see "Lock order" in functions/README.md).
		raise no_data_found;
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
			-- A heartbeat renewed the lease. PostgreSQL has locked the row although it no longer matches, so roll back to unlock it.
			raise no_data_found;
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
