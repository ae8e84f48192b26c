-- Returns the PIDs of sessions that still hold a transaction open for a worker that has lost its lease (see list_abandoned_sessions). Such
-- a transaction is recognized by an advisory lock whose key is the last 64 bits of the lease's ID. Returns null if there is no lost lease.
-- p_closed: also check the lost leases that were closed in the last hour. This requires a scan of the namespace's closed leases.
--
-- Transactions younger than half the lease length are ignored, because a frozen worker's transaction is always older than that when the
-- lease expires. For example, with a 30-second lease, heartbeats are 10 seconds apart, so the worker froze at most 10 seconds after its
-- last heartbeat. Its transaction began before it froze, and is therefore at least 20 seconds old when the lease expires.
create or replace function pgqueue._abandoned_sessions(p_namespace text, p_now timestamptz, p_closed boolean)
returns integer[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_lengths interval[];
begin
	-- Collect the IDs and lengths of the lost leases. Because _end_lease may have set lease.length to 0, the length is also computed as the
	-- time from the last heartbeat (renewed_at) to the expiry (lost_at), and the greater value is used.
	--
	-- If a worker calls close_lease while one of its tasks is locked, the lease's expires_at, lost_at and closed_at are all left null. Such
	-- a lease counts as lost a minute after its last heartbeat.
	select array_agg(l.id), array_agg(greatest(l.length, l.lost_at - l.renewed_at)) into v_ids, v_lengths
	from pgqueue.lease l
	where l.namespace = p_namespace and l.closed_at is null
		and coalesce(coalesce(l.expires_at, l.lost_at) <= p_now, p_now - l.renewed_at > interval '1 minute');
	if p_closed then
		select v_ids || array_agg(l.id), v_lengths || array_agg(greatest(l.length, l.lost_at - l.renewed_at)) into v_ids, v_lengths
		from pgqueue.lease l
		where l.namespace = p_namespace and l.lost_at is not null and p_now - l.closed_at < interval '1 hour';
	end if;
	if v_ids is null then
		return null;
	elsif not (pgqueue._can_read_locks() and has_any_column_privilege('pg_stat_activity', 'select')) then
		return array[]::integer[]; -- the tasks that no session has locked must still be reclaimed
	end if;
	perform pg_stat_clear_snapshot();
	return array(
		select distinct k.pid
		from pg_locks k
		join unnest(v_ids, v_lengths) l (id, length)
			on right(replace(l.id::text, '-', ''), 16) = lpad(to_hex(k.classid::bigint), 8, '0') || lpad(to_hex(k.objid::bigint), 8, '0')
		join pg_stat_activity a on a.pid = k.pid and a.datname = current_database()
		where k.locktype = 'advisory' and k.objsubid = 1 and k.pid <> pg_backend_pid()
			-- pg_locks and pg_stat_activity are read at different moments, so the transaction that held the advisory lock may have ended in
			-- between. xact_start is then null or very recent, so the session is not returned. If a.state is null (hidden from this role)
			-- or 'disabled' (track_activities is off), the transaction's age is unknown, and the session is returned regardless.
			and (p_now - a.xact_start >= l.length / 2 or coalesce(a.state, 'disabled') = 'disabled'));
end
$$;
