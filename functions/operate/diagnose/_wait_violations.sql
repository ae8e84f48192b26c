-- Returns a row for each violated invariant of waiting tasks, for check_invariants. It checks the columns that record why a task is blocked
-- (waits_for and also_waits_for), and the column lane (see _lane).
create or replace function pgqueue._wait_violations(p_namespace text, p_now timestamptz)
returns setof pgqueue.violation
language plpgsql
stable
as $$
begin
	return query
	select p_namespace, 'claimable means READY and waiting for nothing', t.id,
		format('status %s, claimable %s, waits for %s', t.status, t.claimable, coalesce(t.waits_for, 'nothing'))
	from pgqueue.task t
	where t.namespace = p_namespace
		and (t.claimable <> pgqueue._claimable(t.status, t.waits_for)
			and (t.status = 'READY' and pgqueue._is_wait(t.waits_for, 'key')) is not true
		or t.status = 'RUNNING' and t.waits_for is not null
		or t.waits_for is null and t.also_waits_for is not null)
	union all
	select p_namespace, 'a task is in the lane of its fairness key only if it is due', t.id,
		format('its lane is %s, its key %s, and it is due at %s', t.lane, coalesce(t.fairness_key, 'none'), t.run_after)
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.status = 'READY' and t.lane <> pgqueue._lane(t.fairness_key, false)
		-- If the clock was set back, a task that was correctly treated as due can appear not to be due yet. So also count a task as due if
		-- it was due when it was created or requeued.
		and t.lane <> pgqueue._lane(t.fairness_key, t.run_after <= greatest(p_now, t.created_at, t.requeued_at))
	union all
	select p_namespace, 'a READY task waits only for a resource key of its own', t.id,
		format('it waits for %s, its keys are %s', t.waits_for, coalesce(t.resource_keys::text, 'none'))
	from pgqueue.task t
	where t.namespace = p_namespace and t.status = 'READY' and pgqueue._is_wait(t.waits_for, 'key')
		and (pgqueue._waited_key(t.waits_for) = any (t.resource_keys)) is not true
	union all
	select p_namespace, 'only a READY task waits for a pause, and only for its own type or fairness key', t.id,
		format('it is %s and waits for %s', t.status, pgqueue._waits(t.waits_for, t.also_waits_for))
	from pgqueue.task t
	where t.namespace = p_namespace and pgqueue._is_wait(t.waits_for, 'pause') and (t.status = 'READY' and t.also_waits_for is null
		and t.waits_for in (pgqueue._pause_wait('type', t.name), pgqueue._pause_wait('fairness', t.fairness_key))) is not true
	union all
	select p_namespace, 'a task waits for no group but its own', t.id, format('it waits for %s', t.waits_for)
	from pgqueue.task t
	where t.namespace = p_namespace and pgqueue._is_wait(t.waits_for, 'group') and t.waits_for not in (
		pgqueue._group_wait(t.id, 'open'), pgqueue._group_wait(t.id, 'success'), pgqueue._group_wait(t.id, 'end'))
	union all
	select p_namespace, 'a settled task waits for no resource key', t.id, format('it is %s and waits for %s', t.status, t.waits_for)
	from pgqueue.task t
	where t.namespace = p_namespace and pgqueue._is_wait(t.waits_for, 'key') and t.status not in ('READY', 'RUNNING');
	return query
	select p_namespace, 'no task waits for a resource key that is free', o.task_id, format('%s is free since %s', o.key, o.free_since)
	from pgqueue._missed_wakeups(p_namespace, p_now) o
	union all
	select p_namespace, 'no task waits for tasks that have ended', s.task_id, s.details
	from pgqueue._stuck_tasks(p_namespace, p_now, null) s
	where not s.overdue
	union all
	select p_namespace, 'no task waits for itself through others', c.task_id, c.details
	from pgqueue._wait_cycles(p_namespace, null) c;
end
$$;
