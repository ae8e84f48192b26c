create or replace function pgqueue.get_task(
	task_id uuid,
	namespace text default null)
returns setof pgqueue.task_view
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('get_task', get_task.namespace);
begin
	return query
	-- This query returns the same columns as task_view, but does not use that view, whose join may be planned as a scan of all leases.
	select t.namespace, t.id, t.name, t.queue, t.status, pgqueue._blocked_by(t.claimable, t.waits_for),
		t.priority, t.attempt, t.max_attempts, t.run_after, t.scheduled_at,
		t.created_at, t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, pgqueue._no_lease()), t.lease_number,
		coalesce(l.worker, t.worker), l.expires_at,
		coalesce(t.active_key, case when pgqueue._lock_key(k.name, k.derived) = t.lock_key then k.derived end),
		t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
	from pgqueue.task t
	left join lateral (
		select o.worker, o.expires_at from pgqueue.lease o where o.namespace = v_namespace and o.id = t.lease_id limit 1
	) l on true
	-- A derived key is stored only as a hash. Deriving it again gives another key once change_tasks has moved the task to another queue.
	left join lateral (
		select n.name, pgqueue._derived_key(t.namespace, n.name, t.queue, t.payload) as derived
		from (
			select coalesce((select y.key_name from pgqueue.task_type y where y.namespace = v_namespace and y.name = t.name), t.name)
		) n (name)
		where t.lock_key is not null and t.active_key is null
		offset 0
	) k on true
	where t.namespace = v_namespace and t.id = get_task.task_id;
end
$$;
comment on function pgqueue.get_task is
'Returns a task by ID, or no row if it is unknown or pruned.';
