-- Returns tasks that should have been woken: for each resource key that has been free for a minute, one task that still waits for it. The
-- result column free_since is when the key's last holder finished. At most p_keys keys are checked.
--
-- To avoid false alarms, the function leaves out the cases in which a task may be waiting correctly:
-- - It returns nothing unless wake_step has recently finished a pass over all keys that have waiting tasks.
-- - It skips keys that have a rate limit, a stalled locker, a wait list with a proxy, or a slot reserved for a task (see _reserve_slots).
-- - It skips a key if the waiting task's queue has a due, claimable task. That other task may have been woken to use the key, and not have
--   been claimed yet.
create or replace function pgqueue._missed_wakeups(p_namespace text, p_now timestamptz, p_keys integer default 1000000)
returns table (task_id uuid, key text, free_since timestamptz)
language plpgsql
stable
as $$
begin
	if not exists (
		select from pgqueue.chore c
		where c.namespace = p_namespace and c.name = 'wake' and c.position is null and c.due_at > p_now - interval '10 seconds') then
		return;
	end if;
	for key in
		select r.key
		from pgqueue._waiting_keys(p_namespace, null, p_keys) k (key)
		cross join lateral pgqueue._resource_capacity(p_namespace, array[row(k.key, '{}')::pgqueue._slot_request], p_now) r
		where r.free > 0 and r.per is null and r.first_id is null and r.stalls = '{}'
			and not exists (select from unnest(r.wait_lists) l where l.proxy is not null)
	loop
		return query
		select w.id, key, f.since
		from (
			select coalesce((
				select o.holders from pgqueue.resource_state o where o.namespace = p_namespace and o.key = _missed_wakeups.key
				order by o.epoch desc limit 1
			), s.holders) as holders
			from pgqueue.resource_key s
			where s.namespace = p_namespace and s.key = _missed_wakeups.key
			limit 1
		) h
		cross join lateral (
			select max(t.finished_at) as since, count(t.finished_at) as ended
			from unnest(h.holders) i (id)
			cross join lateral (select o.finished_at from pgqueue.task o where o.namespace = p_namespace and o.id = i.id limit 1) t
		) f
		cross join lateral (
			select t.id, t.queue
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(_missed_wakeups.key) and t.status = 'READY'
			order by t.queue, t.priority desc, t.run_after, t.id
			limit 1
		) w
		left join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = w.queue and t.claimable and t.run_after <= p_now
			order by t.priority desc
			limit 1
		) d on true
		where f.ended = cardinality(h.holders) and f.since < p_now - interval '1 minute' and d.id is null;
	end loop;
end
$$;
