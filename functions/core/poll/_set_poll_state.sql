-- Records a lease's peer_key, poll_state and wait_for. If a heartbeat has locked the lease, the function leaves that to the next poll.
create or replace function pgqueue._set_poll_state(p_namespace text, p_lease_id uuid, p_peer_key bigint, p_state text, p_wait_for interval)
returns void
language plpgsql
volatile
as $$
begin
	with free as materialized (
		select l.ctid as row_id
		from pgqueue.lease l
		where l.namespace = p_namespace and l.id between p_lease_id and p_lease_id
			and pgqueue._lockable(l.xmin, l.xmax, l.tableoid, l.ctid)
		order by l.id desc
		limit 1
		for no key update skip locked
	)
	update pgqueue.lease l set peer_key = p_peer_key, poll_state = p_state, wait_for = p_wait_for from free f
	where l.namespace = p_namespace and l.ctid = f.row_id;
end
$$;
