-- Returns a row for each violated invariant of tasks, for check_invariants. It checks each task's own columns and its lease, the archived
-- tasks in task_history, and the stored task counts (see _miscounted).
create or replace function pgqueue._task_violations(p_namespace text)
returns setof pgqueue.violation
language plpgsql
stable
as $$
begin
	return query
	select p_namespace, 'no attempt starts after the expiry', t.id, format('it started at %s and expired at %s', t.started_at, t.expires_at)
	from pgqueue.task t
	where t.namespace = p_namespace and t.status in ('RUNNING', 'SUCCESSFUL') and t.started_at >= t.expires_at
	union all
	select p_namespace, 'an expired task is DISCARDED and has an expiry', t.id,
		format('status %s, expires_at %s', t.status, coalesce(t.expires_at::text, 'null'))
	from pgqueue.task t
	where t.namespace = p_namespace and t.expired and (t.status <> 'DISCARDED' or t.expires_at is null)
	union all
	select p_namespace, 'a RUNNING task has an open lease', t.id, format('lease %s', coalesce(t.lease_id::text, 'none'))
	from pgqueue.task t
	where t.namespace = p_namespace and t.status = 'RUNNING'
		and (select l.id from pgqueue.lease l where l.namespace = p_namespace and l.id = t.lease_id and l.closed_at is null limit 1) is null
	union all
	select p_namespace, 'a task is finished when it is settled', t.id,
		format('status %s, finished_at %s', t.status, coalesce(t.finished_at::text, 'null'))
	from pgqueue.task t
	where t.namespace = p_namespace and (t.finished_at is null) <> (t.status in ('READY', 'RUNNING'))
	union all
	select p_namespace, 'attempts stay within their bounds', t.id,
		format('attempt %s of %s, status %s', t.attempt, t.max_attempts, t.status)
	from pgqueue.task t
	where t.namespace = p_namespace
		and (t.attempt < 0 or t.attempt > t.max_attempts or t.status = 'READY' and t.attempt >= t.max_attempts)
	union all
	select p_namespace, 'an archived task is finished and stored once', t.id, format('status %s', t.status)
	from pgqueue.task_history t
	where t.namespace = p_namespace
		and (t.status in ('READY', 'RUNNING') or (select true from pgqueue.task_live o where o.namespace = p_namespace and o.id = t.id));
	return query
	select p_namespace, 'counts equal a recount', null::uuid,
		format('the count of %s tasks of type %s in queue %s is off by %s; after manual changes, call recount_tasks',
			m.status, m.name, m.queue, -m.missing)
	from pgqueue._miscounted(p_namespace) m;
end
$$;
