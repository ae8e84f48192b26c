-- Closes a session, unless a task still runs under it. The caller holds its row.
create or replace function pgqueue._end_lease(p_namespace text, p_lease_id uuid, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
begin
	update pgqueue.lease l
	set closed_at = p_now, expires_at = null, lost_at = case when l.expires_at <= p_now then l.expires_at end
	where l.namespace = p_namespace and l.id = p_lease_id
		and not exists (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.lease_id = p_lease_id and t.status = 'RUNNING');
	perform pgqueue._prune_leases(p_namespace, p_lease_id, p_lease_id);
end
$$;
