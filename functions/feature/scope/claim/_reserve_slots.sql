-- Reserves slots for tasks that need several resource keys. Such a task could otherwise starve, because busy keys are rarely all free at
-- the same time. The candidates are the tasks with several keys that this claim has blocked and that have been due for over a minute.
--
-- For each key, the function stores the first candidate in the column first_id, unless the key already has a reservation for an earlier
-- task. Tasks are compared in claim order: by descending priority, then due time, then ID. Tasks that come later in that order must leave
-- one slot of the key free. The order is the same for all keys, so two reservations cannot block each other.
--
-- A reservation expires after a minute unless another claim renews it, because the task might not start for a long time. For example, its
-- workers may have stopped, or close_scope may have closed another of its keys.
--
-- A reservation also covers the task's cost. The blocked tasks with costs are in p_waits (see _choose_wait), and their rules differ:
--   - Such a task immediately reserves the key whose rate it waits for, or cheaper tasks of other queues would keep that rate used up.
--   - It does not reserve a key while it waits for a rate whose period is longer than both that key's and a minute. So a tenant that has
--     used up its daily rate takes nothing from a shared one.
--   - Its reservations last longer by the period that it may have to wait, but end when a claim finds that it no longer qualifies.
-- p_blocked: all tasks that the claim has picked but not started.
create or replace function pgqueue._reserve_slots(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_blocked uuid[], p_waits pgqueue._cost_wait[], p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_until constant timestamptz := p_now + {{ template "reservation time" }};
	v_keys text[];
	v_ids uuid[];
	v_untils timestamptz[];
	v_waits constant jsonb := (
		select jsonb_object_agg(w.task_id, jsonb_build_object('key', w.key, 'short', w.short, 'delay', extract(epoch from w.delay)))
		from unnest(p_waits) w);
begin
	select array_agg(r.key), array_agg(f.id), array_agg(v_until + coalesce(f.delay, '0')) into v_keys, v_ids, v_untils
	from unnest(p_capacities) r
	cross join lateral (
		select v_waits ? r.first_id::text
			or r.first_cost > 1 and r.first_id = any (r.requesters) and (r.first_id = any (p_blocked)) is not true
	) e (ended)
	left join lateral (
		select t.id, w.delay
		from unnest(r.requesters) i (id)
		cross join lateral (
			select o.id, o.priority, o.run_after, o.status, pgqueue._cost(o.policy -> 'resource_costs', r.key) as cost,
				cardinality(o.resource_keys) > 1 and o.run_after < p_now - {{ template "reservation time" }} as starving,
				v_waits -> o.id::text as wait
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = i.id
			limit 1
		) t
		cross join lateral (
			select t.wait ->> 'key', (t.wait -> 'short')::boolean, (t.wait ->> 'delay')::float8 * interval '1 second'
		) w (key, short, delay)
		where t.status = 'READY'
			and (t.starving and (t.wait is null or w.delay <= greatest(r.per, {{ template "reservation time" }}))
				or w.key = r.key and t.cost > 1 and w.delay is not null and (w.short or t.id = r.first_id))
			and (e.ended or ((-r.first_priority, r.first_due, r.first_id) < (-t.priority, t.run_after, t.id)) is not true)
		order by t.priority desc, t.run_after, t.id
		limit 1
	) f on true
	where f.id is not null or e.ended;
	if v_ids is not null then
		update pgqueue.resource_key s
		set first_id = f.id, first_until = f.until
		from unnest(v_keys, v_ids, v_untils) f (key, id, until)
		cross join lateral (
			select o.ctid as row_id, o.writes from pgqueue.resource_key o where o.namespace = p_namespace and o.key = f.key limit 1
		) k
		where s.namespace = p_namespace and s.ctid = k.row_id and k.writes < {{ template "min hot" }};
		update pgqueue.resource_state s
		set first_id = f.id, first_until = f.until
		from unnest(v_keys, v_ids, v_untils) f (key, id, until)
		cross join lateral (
			select o.ctid as row_id from pgqueue.resource_state o where o.namespace = p_namespace and o.key = f.key
			order by o.epoch desc limit 1
		) k
		where s.namespace = p_namespace and s.ctid = k.row_id;
	end if;
end
$$;
