{{- /* How many offers a search makes, apart from those to idle workers. Each reads a wait list. */ -}}
{{- $maxOffers := 500 -}}
{{- /* How many tasks the offers of large capacities wake together: twice the highest capacity. */ -}}
{{- $budget := 2000 -}}
{{- /* Whether workers of the kind f take the task t, which has the columns name, policy and suspect. */ -}}
{{- define "takes" -}}
((t.name = any (f.names)) is not false and pgqueue._is_capable(f.names, t.policy) and not (f.suspects and t.suspect))
{{- end -}}
-- Offers the free capacity of p_capacities to each kind of worker from which the front of a wait list may be hiding tasks. That is:
--   - Every kind, if the key is below its limit.
--   - Otherwise a kind that skips a woken task, because of its type, a capability, a batch or a crash. It gets the offer unless an idle
--     worker that takes the task was notified of it less than a second ago.
-- Idle workers that skip a task always get their offers. The others get them only if p_search is true, for some keys that
-- are chosen at random.
--
-- to_wake: the blocked tasks among those that each kind would take first (see _first_tasks_for). They stay in their lists, so repeating the
-- call wakes no further task. more: whether one of them is for an idle worker that skips another task.
-- to_requeue: skipped tasks whose workers seem to be gone, with a batch of their type. They should leave their lists, so that outcomes and
-- the openings of rates reach the tasks behind them directly.
create or replace function pgqueue._tasks_for_each_worker(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_search boolean, p_now timestamptz,
	out to_wake tid[], out more boolean, out to_requeue tid[])
returns record
language plpgsql
stable
as $$
declare
	v_heads constant pgqueue._candidate[] := pgqueue._wait_list_heads(p_namespace, p_capacities, {{ template "few heads" }}, p_now);
	v_below_limit text[];
	v_kind record;
	v_first record;
	v_abandoned tid[];
begin
	if v_heads is null then
		return;
	elsif p_search then
		p_capacities := pgqueue._mark_unvisited_keys(p_namespace, p_capacities, v_heads, p_now);
	end if;
	v_below_limit := array(select r.key from unnest(p_capacities) r where {{ template "is below its limit" "r" }});
	for v_kind in
		with fleet as materialized ( -- a lease is one kind of worker for single tasks, and one for each batch type
			select row_number() over () as kind, l.queues, b.name as batch,
				pgqueue._claim_types(coalesce(l.claim_filter, l.task_names), l.batch_names, b.name, null) as names,
				l.suspects is not null as suspects, bool_or(l.poll_state is distinct from 'busy') as idle,
				bool_or(l.poll_state not in ('busy', 'away')) as notified
			from pgqueue.lease l cross join lateral unnest(array_append(l.batch_names, null)) b (name)
			where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now
			group by l.queues, coalesce(l.claim_filter, l.task_names), l.batch_names, b.name, l.suspects is not null
		), woken as materialized ( -- the first task of each type in each queue of a key
			select distinct on (t.name, t.policy -> 'requires', t.suspect, h.queue, h.wait_key) h.wait_key, h.queue, h.row_id, t.*,
				dense_rank() over (order by t.name, t.policy -> 'requires', t.suspect, h.queue) as type,
				p_now - h.requeued_at as waited, {{ template "is unclaimed" "h" }} as unclaimed,
				h.wait_key in (select unnest(v_below_limit)) as below_limit,
				h.wait_key in (
					select r.key from unnest(p_capacities) r order by hashtext(r.key || p_now)
					limit 1 + {{ $maxOffers }} / (select greatest(count(*), 1) from fleet)) as chosen
			from unnest(v_heads) with ordinality h
			cross join lateral (
				select o.name, o.policy, o.crash_limit is not null as suspect from pgqueue.task_live o
				where o.namespace = p_namespace and o.ctid = h.row_id offset 0
			) t
			where h.claimable
			order by t.name, t.policy -> 'requires', t.suspect, h.queue, h.wait_key, h.ordinality
		), pair as materialized (
			select t.type, f.kind, f.idle, not w.takes as skips, bool_or(w.takes) over one_type as has_worker,
				bool_or(w.takes and f.idle and f.batch is null) over one_type as has_idle_worker,
				bool_or(w.takes and f.notified and f.batch is null) over one_type is true as notified
			from (select distinct on (o.type) o.* from woken o) t
			join fleet f on (f.queues && array[t.queue::text, '*']) is not false
			cross join lateral (select {{ template "takes" }}) w (takes)
			window one_type as (partition by t.type)
		), offer as (
			select p.kind, t.wait_key, t.queue, bool_or(p.skips) as skips,
				min(t.row_id) filter (where p.skips
					and (not p.has_worker or p.has_idle_worker and t.waited > {{ template "abandoned after" }})) as abandoned
			from woken t join pair p on p.type = t.type
			where (t.chosen and p_search or p.skips and (p.idle or not p.has_worker))
				and (t.below_limit and p_search or p.skips and (not p.notified or t.unclaimed))
			group by 1, 2, 3
		), lookup as materialized ( -- kinds that differ only in queues without an offer would look up the same tasks
			select distinct f.names, f.suspects, f.idle, o.keys, o.queues, o.skipping, o.abandoned
			from (
				select n.kind, array_agg(n.wait_key) as keys, array_agg(n.queue) as queues,
					array_agg(n.wait_key) filter (where n.skips) as skipping,
					array_agg(n.abandoned) filter (where n.abandoned is not null) as abandoned
				from (select * from offer order by kind, wait_key, queue) n group by n.kind
			) o
			join fleet f on f.kind = o.kind
		)
		select o.*, (
				select greatest({{ $budget }} / greatest(count(*), 1), {{ template "min wake-ups" }})::integer
				from lookup n cross join lateral unnest(n.keys) k (key)
				where k.key in (select r.key from unnest(p_capacities) r where r.free > {{ template "min wake-ups" }})
			) as task_limit
		from lookup o
	loop
		v_first := pgqueue._first_tasks_for(p_namespace, p_capacities, v_kind.keys, v_kind.queues, v_kind.skipping,
			v_kind.names, v_kind.suspects, case when p_search then v_kind.task_limit else {{ template "min wake-ups" }} end, p_now);
		to_wake := to_wake || v_first.by_turns || v_first.in_order;
		more := more or v_kind.idle and v_first.in_order is not null;
		v_abandoned := v_abandoned || v_kind.abandoned;
	end loop;
	if v_abandoned is not null then
		select v_abandoned || array_agg(n.row_id) filter (where n.alike) into to_requeue
		from (
			select t.row_id, (t.name, t.policy -> 'requires') is not distinct from (a.name, a.policy -> 'requires') as alike
			from pgqueue.task_live a
			cross join lateral (
				select o.ctid as row_id, o.name, o.policy from pgqueue.task_live o
				where o.namespace = p_namespace and o.waits_for = a.waits_for and o.queue = a.queue and o.priority = a.priority
					and (o.run_after, o.id) > (a.run_after, a.id)
				order by o.run_after, o.id limit {{ template "tasks per step" }}
			) t
			where a.namespace = p_namespace and a.ctid = any (v_abandoned) and a.crash_limit is null
			limit {{ template "tasks per step" }}
		) n;
	end if;
end
$$;
