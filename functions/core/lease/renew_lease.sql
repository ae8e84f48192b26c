create or replace function pgqueue.renew_lease(
	lease_id uuid,
	namespace text default null)
returns pgqueue.lease_renewal
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('renew_lease', renew_lease.namespace);
	v_now timestamptz := pgqueue._now();
	v_renewal pgqueue.lease_renewal;
begin
	update pgqueue.lease l
	set renewed_at = v_now, expires_at = pgqueue._add_delay(v_now, l.length)
	where l.namespace = v_namespace and l.id = renew_lease.lease_id and l.expires_at is not null
	returning l.expires_at into v_renewal.expires_at;
	v_renewal.renewed := found;
	v_renewal.cancelled := array(
		select t.id
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.lease_id = renew_lease.lease_id
			and t.cancel_requested_at is not null and (t.status = 'RUNNING' or v_now - t.finished_at < v_renewal.expires_at - v_now
				and 'pgqueue.ForcedCancel' = (
				select a.error_type from pgqueue.attempt a
				where a.namespace = v_namespace and a.task_id = t.id and a.lease_number = t.lease_number)));
	return v_renewal;
end
$$;
comment on function pgqueue.renew_lease is
'The worker''s heartbeat. Renews a lease for its length, updating one row however many tasks are running. An expired lease can be renewed until it is reaped. If renewed is false, the lease was reaped or closed, and the worker should stop its tasks because their outcomes would be rejected. cancelled lists running tasks with a cancellation request and, for one lease length, tasks cancelled by force.';
