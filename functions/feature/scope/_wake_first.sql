-- Unblocks the first tasks that wait for each resource key, in each queue, for _wake. Skips locked tasks. Returns the queues in which it
-- unblocked a task.
--
-- The resource keys are passed in two lists, depending on where the scan of task_wait_idx for their waiting tasks starts:
-- p_reasons: the keys to scan from the front, each given as its wait reason (see _key_wait).
-- p_floored_keys: the keys to scan from their floors, which are saved due times that let a scan skip dead index entries (see _move_floors).
-- p_slots, p_floored_slots: how many tasks to unblock per queue, for each element of p_reasons and p_floored_keys respectively.
create or replace function pgqueue._wake_first(
	p_namespace text, p_reasons text[], p_slots bigint[], p_floored_keys text[], p_floored_slots bigint[])
returns text[]
language plpgsql
volatile
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_now constant timestamptz := pgqueue._now();
	v_first tid[];
	v_queues text[];
begin
	if p_reasons is not null then
		with recursive key_queue (reason, slots, queue) as (
			select k.reason, k.slots, text '' collate "C" from unnest(p_reasons, p_slots) k (reason, slots)
			union all
			select l.reason, l.slots, n.queue
			from key_queue l
			cross join lateral (
				select t.queue from pgqueue.task_live t where t.namespace = p_namespace and t.waits_for = l.reason and t.queue > l.queue
				order by t.queue limit 1
			) n
		)
		select array_agg(f.row_id), array_agg(distinct l.queue) into v_first, v_queues
		from key_queue l
		cross join lateral (
			select t.ctid as row_id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = l.reason and t.queue = l.queue and t.status = 'READY'
				and not pgqueue._just_expired(t.expires_at, v_now) and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			order by t.priority desc, t.run_after, t.id
			limit l.slots
			for no key update skip locked
		) f
		where l.queue <> '';
	end if;
	if p_floored_keys is not null then
		select v_first || array_agg(f.row_id), v_queues || array_agg(distinct q.queue) into v_first, v_queues
		from unnest(p_floored_keys, p_floored_slots) k (key, slots)
		cross join lateral (
			select o.floors from pgqueue.resource_state o where o.namespace = p_namespace and o.key = k.key order by o.epoch desc limit 1
		) s
		cross join lateral (select distinct l.queue from unnest(s.floors) l) q
		cross join lateral (
			select w.row_id
			from (select l.priority, l.due from unnest(s.floors) l where l.queue = q.queue order by l.priority desc offset 0) l
			cross join lateral (
				select t.ctid as row_id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(k.key) and t.queue = q.queue and t.priority = l.priority
					and t.run_after >= l.due and t.status = 'READY' and not pgqueue._just_expired(t.expires_at, v_now)
					and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
				order by t.run_after, t.id
				limit k.slots
				for no key update of t skip locked
			) w
			limit k.slots
		) f;
	end if;
	update pgqueue.task_live t
	set claimable = pgqueue._claimable(t.status, null), waits_for = null, requeued_at = v_now
	where t.namespace = p_namespace and t.ctid = any (v_first);
	return v_queues;
end
$$;
