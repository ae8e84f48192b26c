-- Locks up to p_limit running tasks of a lease in ID order, and returns their IDs, or null if there are none. It skips the tasks that
-- another transaction has locked, and those in p_except.
--
-- p_renewed_at: the last heartbeat of a lease that has expired by p_now. A task is also skipped if its own lease is not over by then (see
-- _reclaimable_at). Pass null to ignore the tasks' own leases.
create or replace function pgqueue._lock_running(
	p_namespace text, p_lease_id uuid, p_renewed_at timestamptz, p_now timestamptz, p_limit bigint, p_except uuid[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_running constant uuid[] := pgqueue._running_tasks(p_namespace, p_lease_id);
	v_ids uuid[];
begin
	select array_agg(k.id) into v_ids
	from (
		select l.id
		from unnest(v_running) r (id)
		cross join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = r.id and t.status = 'RUNNING' and (t.lease_id = p_lease_id) is true
				and (t.id = any (p_except)) is not true
				and pgqueue._reclaimable_at(p_now, p_renewed_at, t.policy) <= p_now
				and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			limit 1
			for no key update skip locked
		) l
		limit p_limit
	) k;
	return v_ids;
end
$$;
