create or replace function pgqueue.get_task(
	task_id uuid,
	namespace text default null)
returns setof pgqueue.task_view
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('get_task', get_task.namespace);
	v_task pgqueue.task_view;
begin
	-- This query returns the same columns as task_view, but does not use that view, whose join may be planned as a scan of all leases.
	-- The view leaves the task's own lease out of lease_expires_at, so that a condition on that column can start from the leases.
	select t.namespace, t.id, t.name, t.queue, t.status, pgqueue._blocked_by(t.claimable, t.waits_for),
		t.priority, t.attempt, t.max_attempts, t.run_after, t.scheduled_at,
		t.created_at, t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, pgqueue._no_lease()), t.lease_number,
		coalesce(l.worker, t.worker),
		case when t.status = 'RUNNING' then pgqueue._reclaimable_at(coalesce(l.expires_at, l.lost_at), l.renewed_at, t.policy)
			else l.expires_at end,
		coalesce(t.active_key, case when t.lock_key is not null then '' end), -- no key is empty, so this marks a derived one
		t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
	into v_task
	from pgqueue.task t
	left join lateral (
		select o.worker, o.expires_at, o.lost_at, o.renewed_at
		from pgqueue.lease o where o.namespace = v_namespace and o.id = t.lease_id limit 1
	) l on true
	where t.namespace = v_namespace and t.id = get_task.task_id;
	if not found then
		return;
	elsif v_task.active_key = '' then
		-- Only the view derives a key. For this column it reads no lease, and the name lets it read only one type.
		select v.active_key into v_task.active_key from pgqueue.task_view v
		where v.namespace = v_namespace and v.id = get_task.task_id and v.name = v_task.name;
	end if;
	return next v_task;
end
$$;
comment on function pgqueue.get_task is
'Returns a task by ID, or no row if it is unknown or pruned.';
