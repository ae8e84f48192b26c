-- For each resource key in p_keys, wakes the first tasks that wait for that key in each queue. Returns the queues to notify. Waking only
-- makes a task claimable: the next claim checks the key's limits and decides whether the task starts. Tasks that another transaction has
-- locked are skipped, and maintenance wakes them later.
-- p_slots: for each element of p_keys, how many tasks to wake per queue. The default is 1.
-- p_exhaustive: if true, always scan a key's entries in task_wait_idx from the beginning. If false, start at the key's floors, if it has
-- any. Floors are saved due times that let a scan skip dead index entries (see _move_floors).
create or replace function pgqueue._wake(
	p_namespace text, p_keys text[], p_slots integer[] default null, p_exhaustive boolean default false)
returns setof text
language plpgsql
volatile
as $$
declare
	-- The clock is read into a variable, because a volatile argument would keep the planner from inlining _queues_to_notify.
	v_now timestamptz := pgqueue._now();
	v_reasons text[];
	v_slots bigint[];
	v_floored_keys text[];
	v_floored_slots bigint[];
	v_queues text[];
begin
	select array_agg(k.name) filter (where s.floors is null), array_agg(k.slots) filter (where s.floors is null),
		array_agg(k.key) filter (where s.floors is not null), array_agg(k.slots) filter (where s.floors is not null)
	into v_reasons, v_slots, v_floored_keys, v_floored_slots
	from (
		select n.key, pgqueue._key_wait(n.key) as name, sum(coalesce(n.slots, 1)) as slots
		from unnest(p_keys, p_slots) n (key, slots)
		group by n.key
	) k
	left join lateral (
		select o.floors from pgqueue.resource_state o where o.namespace = p_namespace and o.key = k.key order by o.epoch desc limit 1
	) s on not p_exhaustive
	where s.floors is not null or (
		-- Skip keys that no task waits for. The ORDER BY makes the planner use task_wait_idx. With any other index, the query would have to
		-- scan from the beginning and filter on waits_for.
		select true from pgqueue.task_live t where t.namespace = p_namespace and t.waits_for = k.name
		order by t.queue, t.priority desc, t.run_after, t.id limit 1);
	if v_reasons is not null or v_floored_keys is not null then
		-- _wake_first updates rows, so it is called in a separate statement. If the call were part of the join below, the executor might
		-- skip it.
		v_queues := pgqueue._wake_first(p_namespace, v_reasons, v_slots, v_floored_keys, v_floored_slots);
		return query select q from unnest(v_queues) n cross join lateral pgqueue._queues_to_notify(p_namespace, n, v_now, v_now) q;
	end if;
end
$$;
