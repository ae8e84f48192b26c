create or replace function pgqueue.check_invariants(
	namespace text default null)
returns setof pgqueue.violation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_namespace text;
begin
	for v_namespace in select n from pgqueue._namespaces(pgqueue._authorized('check_invariants', check_invariants.namespace, null)) n loop
		return query
		select v_namespace, 'a pending task holds its active key, or stands beside the holder', t.id,
			format('its key %s points to %s', t.lock_key, coalesce(l.task_id::text, 'no task'))
		from pgqueue.task t
		-- LIMIT 1 forces an index lookup, even if the tables have no statistics yet.
		left join lateral (
			select u.task_id, u.beside from pgqueue.unique_lock u where u.namespace = v_namespace and u.key = t.lock_key limit 1
		) l on true
		where t.namespace = v_namespace and t.status in ('READY', 'RUNNING') and t.lock_key is not null
			and (t.id = any (l.task_id || l.beside)) is not true
			and not (t.status = 'READY' and pgqueue._past_expiry(t.expires_at, greatest(v_now, t.run_after))) -- see _take_expired_key
		union all
		select v_namespace, 'no attempt starts after the expiry', t.id, format('it started at %s and expired at %s', t.started_at, t.expires_at)
		from pgqueue.task t
		where t.namespace = v_namespace and t.status in ('RUNNING', 'SUCCESSFUL') and t.started_at >= t.expires_at
		union all
		select v_namespace, 'an expired task is DISCARDED and has an expiry', t.id,
			format('status %s, expires_at %s', t.status, coalesce(t.expires_at::text, 'null'))
		from pgqueue.task t
		where t.namespace = v_namespace and t.expired and (t.status <> 'DISCARDED' or t.expires_at is null)
		union all
		select v_namespace, 'a key points to a task that was enqueued under it', t.id,
			format('the key %s points to it, its own is %s', l.key, coalesce(t.lock_key::text, 'none'))
		from pgqueue.unique_lock l
		cross join lateral (
			select h.id, h.lock_key from pgqueue.task h where h.namespace = v_namespace and h.id = l.task_id limit 1
		) t
		where l.namespace = v_namespace and t.lock_key is distinct from l.key
		union all
		select v_namespace, 'claimable means READY and waiting for nothing', t.id,
			format('status %s, claimable %s, waits for %s', t.status, t.claimable, coalesce(t.waits_for, 'nothing'))
		from pgqueue.task t
		where t.namespace = v_namespace
			and (t.claimable <> pgqueue._claimable(t.status, t.waits_for) or t.status = 'RUNNING' and t.waits_for is not null
			or t.waits_for is null and t.also_waits_for is not null)
		union all
		select v_namespace, 'a task is in the lane of its fairness key only if it is due', t.id,
			format('its lane is %s, its key %s, and it is due at %s', t.lane, coalesce(t.fairness_key, 'none'), t.run_after)
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.status = 'READY' and t.lane <> pgqueue._lane(t.fairness_key, false)
			and t.lane <> pgqueue._lane(t.fairness_key, t.run_after <= greatest(v_now, t.created_at, t.requeued_at)) -- the clock can be set back
		union all
		select v_namespace, 'a READY task waits only for a resource key of its own', t.id,
			format('it waits for %s, its keys are %s', t.waits_for, coalesce(t.resource_keys::text, 'none'))
		from pgqueue.task t
		where t.namespace = v_namespace and t.status = 'READY' and pgqueue._is_wait(t.waits_for, 'key')
			and (pgqueue._waited_key(t.waits_for) = any (t.resource_keys)) is not true
		union all
		select v_namespace, 'only a READY task waits for a pause, and only for its own type or fairness key', t.id,
			format('it is %s and waits for %s', t.status, pgqueue._waits(t.waits_for, t.also_waits_for))
		from pgqueue.task t
		where t.namespace = v_namespace and pgqueue._is_wait(t.waits_for, 'pause') and (t.status = 'READY' and t.also_waits_for is null
			and t.waits_for in (pgqueue._pause_wait('type', t.name), pgqueue._pause_wait('fairness', t.fairness_key))) is not true
		union all
		select v_namespace, 'a task waits for no group but its own', t.id, format('it waits for %s', t.waits_for)
		from pgqueue.task t
		where t.namespace = v_namespace and pgqueue._is_wait(t.waits_for, 'group') and t.waits_for not in (
			pgqueue._group_wait(t.id, 'open'), pgqueue._group_wait(t.id, 'success'), pgqueue._group_wait(t.id, 'end'))
		union all
		select v_namespace, 'a settled task waits for no resource key', t.id, format('it is %s and waits for %s', t.status, t.waits_for)
		from pgqueue.task t
		where t.namespace = v_namespace and pgqueue._is_wait(t.waits_for, 'key') and t.status not in ('READY', 'RUNNING')
		union all
		select v_namespace, 'a group knows the state of its members', m.task_id,
			format('it is %s, but %s in group %s', t.status, m.state, m.group_id)
		from pgqueue.group_member m
		cross join lateral (select o.status from pgqueue.task o where o.namespace = v_namespace and o.id = m.task_id limit 1) t
		where m.namespace = v_namespace and m.state not in ('UNTRACKED', pgqueue._member_state(t.status))
			and not exists (select from pgqueue.group_check c where c.namespace = v_namespace and c.task_id = m.task_id and c.as_member)
		union all
		select v_namespace, 'the task that waits for a group''s members is there', m.group_id, format('a member is %s', m.task_id)
		from pgqueue.group_member m
		left join lateral (
			select t.id from pgqueue.task t where t.namespace = v_namespace and t.id = coalesce(m.parent_id, m.group_id) limit 1) w on true
		where m.namespace = v_namespace and w.id is null
			and not exists (select from pgqueue.group_check c where c.namespace = v_namespace and c.task_id = m.group_id)
			and not exists (select from pgqueue.step_check c where c.namespace = v_namespace and c.task_id = m.parent_id)
		union all
		select v_namespace, 'a RUNNING task is among the holders of its resource keys', t.id, format('not of %s', k)
		from pgqueue.task t
		cross join lateral unnest(t.resource_keys) k
		left join lateral (select s.holders from pgqueue.resource_key s where s.namespace = v_namespace and s.key = k limit 1) h on true
		left join lateral (
			select s.holders from pgqueue.resource_state s where s.namespace = v_namespace and s.key = k order by s.epoch desc limit 1
		) m on true
		where t.namespace = v_namespace and t.status = 'RUNNING' and (t.id = any (coalesce(m.holders, h.holders))) is not true
		union all
		select v_namespace, 'a RUNNING task has an open lease', t.id, format('lease %s', coalesce(t.lease_id::text, 'none'))
		from pgqueue.task t
		where t.namespace = v_namespace and t.status = 'RUNNING'
			and (select l.id from pgqueue.lease l where l.namespace = v_namespace and l.id = t.lease_id and l.closed_at is null limit 1) is null
		union all
		select v_namespace, 'a task is finished when it is settled', t.id,
			format('status %s, finished_at %s', t.status, coalesce(t.finished_at::text, 'null'))
		from pgqueue.task t
		where t.namespace = v_namespace and (t.finished_at is null) <> (t.status in ('READY', 'RUNNING'))
		union all
		select v_namespace, 'attempts stay within their bounds', t.id, format('attempt %s of %s, status %s', t.attempt, t.max_attempts, t.status)
		from pgqueue.task t
		where t.namespace = v_namespace
			and (t.attempt < 0 or t.attempt > t.max_attempts or t.status = 'READY' and t.attempt >= t.max_attempts)
		union all
		select v_namespace, 'an archived task is finished and stored once', t.id, format('status %s', t.status)
		from pgqueue.task_history t
		where t.namespace = v_namespace
			and (t.status in ('READY', 'RUNNING') or (select true from pgqueue.task_live o where o.namespace = v_namespace and o.id = t.id))
		union all
		select v_namespace, 'steps and signals belong to a task', s.task_id, 'the task was deleted without them'
		from (
			select o.task_id from pgqueue.step o where o.namespace = v_namespace
			union select g.task_id from pgqueue.signal g where g.namespace = v_namespace
			except select c.task_id from pgqueue.step_check c where c.namespace = v_namespace
		) s
		where (select true from pgqueue.task t where t.namespace = v_namespace and t.id = s.task_id limit 1) is null
		union all
		select v_namespace, 'a decided wait agrees with its signal', s.task_id, format('the wait for %s is %s', to_jsonb(s.name), s.state)
		from pgqueue.step s
		where s.namespace = v_namespace and s.kind = 'SIGNAL' and (s.state = 'DONE' or s.state = 'TIMED_OUT' and s.signals is null) and (
			select true from pgqueue.signal g
			where g.namespace = v_namespace and g.task_id = s.task_id and g.name = coalesce(s.signals[1], s.name)
				and g.value is not distinct from s.result limit 1) is null
		union all
		select v_namespace, 'a window ends after it begins', w.task_id,
			format('window %s of %s: %s to %s', w.window_key, w.task_name, w.accepted_at, w.expires_at)
		from pgqueue.unique_window w
		where w.namespace = v_namespace and w.expires_at <= w.accepted_at;
		return query
		select v_namespace, 'no task waits for a resource key that is free', o.task_id, format('%s is free since %s', o.key, o.free_since)
		from pgqueue._missed_wakeups(v_namespace, v_now) o
		union all
		select v_namespace, 'no task waits for tasks that have ended', s.task_id, s.details
		from pgqueue._stuck_tasks(v_namespace, v_now, null) s
		where not s.overdue
		union all
		select v_namespace, 'no task waits for itself through others', c.task_id, c.details
		from pgqueue._wait_cycles(v_namespace, null) c
		union all
		select v_namespace, 'counts equal a recount', null,
			format('the count of %s tasks of type %s in queue %s is off by %s; after manual changes, call recount_tasks',
				m.status, m.name, m.queue, -m.missing)
		from pgqueue._miscounted(v_namespace) m;
		return query select s.* from pgqueue._sequence_violations(v_namespace) s;
	end loop;
end
$$;
comment on function pgqueue.check_invariants is
'Returns one row per invariant violation, such as two pending tasks with the same active key. A healthy database returns no rows. Scans every task. namespace: default all.';
