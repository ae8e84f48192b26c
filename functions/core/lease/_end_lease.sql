-- Advances a lease through these states, as far as is safe without waiting for a lock:
--
--   open     expires_at is set.
--   ended    expires_at is null. The lease cannot be renewed or used for a new claim, but a claim in progress may still commit.
--   fenced   lease.length is also 0. This records that the row was locked FOR UPDATE, which proves that no claim is in progress.
--   closed   closed_at is set. No task runs under the lease, and reap_lost skips it.
--
-- The function also deletes the lease once it is closed, if nothing needs the row any more (see _unused_leases).
--
-- At REPEATABLE READ and SERIALIZABLE, this transaction cannot see the tasks of a claim that committed after its snapshot. Locking the
-- lease's row does not reveal such a claim by a serialization failure, because claims lock the row without updating it. At these levels, a
-- lease is therefore closed only if it was fenced before the snapshot was taken. The setting pgqueue.fenced_in_snapshot lists the leases
-- that this transaction fenced itself, and so must not close.
--
-- p_expired_by: do nothing if the lease expires after this time.
-- p_force: end an open lease even if a task or a claim is still running under it.
create or replace function pgqueue._end_lease(
	p_namespace text, p_lease_id uuid, p_now timestamptz, p_expired_by timestamptz, p_force boolean)
returns void
language plpgsql
volatile
as $$
declare
	v_fixed_snapshot constant boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	v_own_fences constant text := coalesce(current_setting('pgqueue.fenced_in_snapshot', true), '');
	v_open boolean;
	v_was_fenced boolean;
	v_fenced boolean;
	v_idle boolean;
	v_closed_at timestamptz;
begin
	select l.expires_at is not null, l.length = interval '0' into v_open, v_was_fenced
	from pgqueue.lease l
	where l.namespace = p_namespace and l.id = p_lease_id and l.closed_at is null and (l.expires_at > p_expired_by) is not true
	for no key update skip locked;
	if not found then
		raise no_data_found;
	end if;
	perform from pgqueue.lease l where l.namespace = p_namespace and l.id = p_lease_id for update skip locked;
	v_fenced := found;
	v_idle := v_fenced and pgqueue._running_tasks(p_namespace, p_lease_id) = '{}';
	if v_idle and (not v_fixed_snapshot or v_was_fenced and strpos(v_own_fences, p_lease_id::text) = 0) then
		v_closed_at := p_now;
	elsif (case when v_open then not (v_idle or p_force) else v_was_fenced or not v_fenced end) then
		raise no_data_found;
	elsif v_fixed_snapshot then
		perform set_config('pgqueue.fenced_in_snapshot', v_own_fences || p_lease_id::text, true);
	end if;
	update pgqueue.lease l
	set expires_at = null, length = case when v_fenced and v_closed_at is null then interval '0' else l.length end, closed_at = v_closed_at,
		lost_at = coalesce(l.lost_at, case when l.expires_at <= p_now then l.expires_at end)
	where l.namespace = p_namespace and l.id = p_lease_id;
	if pgqueue._unused_leases(p_namespace, p_lease_id, p_lease_id, 0, 1) <> '{}' then
		delete from pgqueue.lease l where l.namespace = p_namespace and l.id = p_lease_id;
	end if;
exception when no_data_found then
	null; -- nothing to change; the rollback releases the locks
end
$$;
