-- See list_abandoned_sessions. p_closed includes leases that were reclaimed recently, which takes a scan of the namespace's closed leases.
-- A frozen worker's transaction began at most a third of the lease after its last heartbeat, so it is old enough when the lease expires.
create or replace function pgqueue._abandoned_sessions(p_namespace text, p_now timestamptz, p_closed boolean)
returns integer[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_lengths interval[];
begin
	-- _end_lease may have set the length to 0. A lease that its worker has closed around a locked task has no expiry.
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
			-- The two views are read at different moments, so the session may be between transactions. Without a state, its age is hidden.
			and (p_now - a.xact_start >= l.length / 2 or coalesce(a.state, 'disabled') = 'disabled'));
end
$$;
