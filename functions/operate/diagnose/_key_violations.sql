-- Returns a row for each violated invariant of active keys, window keys and resource keys, for check_invariants.
create or replace function pgqueue._key_violations(p_namespace text, p_now timestamptz)
returns setof pgqueue.violation
language plpgsql
stable
as $$
begin
	return query
	select p_namespace, 'a pending task holds its active key, or stands beside the holder', t.id,
		format('its key %s points to %s', t.lock_key, coalesce(l.task_id::text, 'no task'))
	from pgqueue.task t
	-- LIMIT 1 keeps the planner from merging this subquery into the outer join. Each task's key is therefore looked up by index, even if
	-- the tables have no statistics yet.
	left join lateral (
		select u.task_id, u.beside from pgqueue.unique_lock u where u.namespace = p_namespace and u.key = t.lock_key limit 1
	) l on true
	where t.namespace = p_namespace and t.status in ('READY', 'RUNNING') and t.lock_key is not null
		and (t.id = any (l.task_id || l.beside)) is not true
		-- Exempt an expired READY task, because an enqueue may have taken its active key (see _take_expired_key). A task whose due time is
		-- at or after its expiry can never start, so it counts as expired too.
		and not (t.status = 'READY' and pgqueue._past_expiry(t.expires_at, greatest(p_now, t.run_after)))
	union all
	select p_namespace, 'a key points to a task that was enqueued under it', t.id,
		format('the key %s points to it, its own is %s', l.key, coalesce(t.lock_key::text, 'none'))
	from pgqueue.unique_lock l
	cross join lateral (
		select h.id, h.lock_key from pgqueue.task h where h.namespace = p_namespace and h.id = l.task_id limit 1
	) t
	where l.namespace = p_namespace and t.lock_key is distinct from l.key
	union all
	select p_namespace, 'a RUNNING task is among the holders of its resource keys', t.id, format('not of %s', k)
	from pgqueue.task t
	cross join lateral unnest(t.resource_keys) k
	left join lateral (select s.holders from pgqueue.resource_key s where s.namespace = p_namespace and s.key = k limit 1) h on true
	left join lateral (
		select s.holders from pgqueue.resource_state s where s.namespace = p_namespace and s.key = k order by s.epoch desc limit 1
	) m on true
	where t.namespace = p_namespace and t.status = 'RUNNING' and (t.id = any (coalesce(m.holders, h.holders))) is not true
	union all
	select p_namespace, 'a window ends after it begins', w.task_id,
		format('window %s of %s: %s to %s', w.window_key, w.task_name, w.accepted_at, w.expires_at)
	from pgqueue.unique_window w
	where w.namespace = p_namespace and w.expires_at <= w.accepted_at;
end
$$;
