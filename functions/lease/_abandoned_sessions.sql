-- Returns the PIDs of sessions that still hold a transaction open for a worker that has lost its lease (see list_abandoned_sessions), or
-- null if there is no lost lease. Such a transaction is recognized by its advisory lock on the last 64 bits of the lease's ID. p_closed:
-- also check the lost leases that were closed in the last hour, which takes a scan of the namespace's closed leases.
--
-- Only transactions that are at least half a lease length old count. Workers send a heartbeat every third of that length, so a frozen
-- worker's transaction began at most a third of a lease length after the last heartbeat. When the lease expires, that transaction is
-- therefore at least two thirds of a lease length old.
create or replace function pgqueue._abandoned_sessions(p_namespace text, p_now timestamptz, p_closed boolean)
returns integer[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_lengths interval[];
begin
	-- _end_lease may have set lease.length to 0, in which case lost_at - renewed_at gives the original length. A lease is left without
	-- expires_at, lost_at and closed_at if its worker called close_lease while one of its tasks was locked. Such a lease counts as lost a
	-- minute after its last heartbeat.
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
	end if;
	perform pg_stat_clear_snapshot();
	return array(
		select distinct k.pid
		from pg_locks k
		join unnest(v_ids, v_lengths) l (id, length)
			on right(replace(l.id::text, '-', ''), 16) = lpad(to_hex(k.classid::bigint), 8, '0') || lpad(to_hex(k.objid::bigint), 8, '0')
		join pg_stat_activity a on a.pid = k.pid and a.datname = current_database()
		where k.locktype = 'advisory' and k.objsubid = 1 and k.pid <> pg_backend_pid()
			-- pg_locks and pg_stat_activity are read at different moments, so the session may have ended its transaction in between. The
			-- age test then excludes it. If the session's state is hidden or not tracked, the transaction's age is unknown, and counts as
			-- old enough.
			and (p_now - a.xact_start >= l.length / 2 or coalesce(a.state, 'disabled') = 'disabled'));
end
$$;
