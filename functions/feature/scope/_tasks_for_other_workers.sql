{{- /* Whether workers of the kind f take the task t, which has the columns name, policy and suspect. */ -}}
{{- define "takes" -}}
((t.name = any (f.names)) is not false and pgqueue._is_capable(f.names, t.policy)
				and coalesce(t.name = f.batch, (t.name = any (f.batch_names)) is not true) and not (f.suspects and t.suspect))
{{- end -}}
-- Offers the free capacity of p_capacities to the workers that skip a woken task, because of its type, a capability, a batch or a crash.
-- That happens once no idle worker takes that task, it has not been claimed for a second, or claims stay below the key's limit.
--
-- to_wake: for each kind of such workers, the first tasks that it takes and that fit, wherever they are in their lists, but at most p_limit
-- for each key and queue. They stay in their lists, so repeating the call wakes no further task.
-- to_requeue: skipped tasks that should leave their lists, so that outcomes reach the tasks behind them: those that no worker takes, and
-- those that have kept a backlog from an idle worker for a second. Up to 1000 of the same type leave with them.
create or replace function pgqueue._tasks_for_other_workers(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_limit integer, p_now timestamptz, out to_wake tid[], out to_requeue tid[])
returns record
language plpgsql
stable
as $$
declare
	v_heads constant pgqueue._candidate[] := pgqueue._wait_list_heads(p_namespace, p_capacities, 32, p_now, null, null, null, null);
	v_below_limit constant text[] := array(select r.key from unnest(p_capacities) r where {{ template "is below its limit" "r" }});
	v_kind record;
	v_first record;
	v_obstacles tid[];
begin
	if v_heads is null then
		return;
	end if;
	for v_kind in
		with fleet as materialized ( -- a lease is one kind of worker for single tasks, and one for each batch type
			select l.queues, coalesce(l.claim_filter, l.task_names) as names, l.batch_names, b.name as batch,
				l.suspects is not null as suspects, bool_or(l.poll_state is distinct from 'busy') as idle
			from pgqueue.lease l cross join lateral unnest(array_append(l.batch_names, null)) b (name)
			where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now
			group by 1, 2, 3, 4, 5
		), woken as materialized (
			select distinct on (h.wait_key, h.queue, h.priority, t.name, t.policy -> 'requires', t.suspect) h.*, t.*
			from unnest(v_heads) with ordinality h
			cross join lateral (
				select o.name, o.policy, o.crash_limit is not null as suspect from pgqueue.task_live o
				where o.namespace = p_namespace and o.ctid = h.row_id offset 0
			) t
			where h.claimable
			order by h.wait_key, h.queue, h.priority, t.name, t.policy -> 'requires', t.suspect, h.ordinality
		), offer as (
			select f.*, t.wait_key, t.queue, t.row_id, t.requeued_at <= p_now - interval '1 second' as overdue, w.takes,
				bool_or(w.takes) over task as has_worker, bool_or(w.takes and f.idle and f.batch is null) over task as has_idle_worker
			from woken t
			join fleet f on (f.queues && array[t.queue::text, '*']) is not false
			cross join lateral (select {{ template "takes" }}) w (takes)
			window task as (partition by t.ordinality)
		)
		select o.names, o.batch_names, o.batch, o.suspects, array_agg(o.wait_key) as keys, array_agg(o.queue) as queues,
			array_agg(case when o.overdue and o.idle then o.row_id end) as overdue,
			array_agg(o.row_id) filter (where not o.has_worker) as abandoned
		from offer o
		where not o.takes and (not o.has_idle_worker or o.overdue or o.wait_key = any (v_below_limit))
		group by 1, 2, 3, 4
	loop
		v_first := pgqueue._first_tasks_for(p_namespace, p_capacities, v_kind.keys, v_kind.queues,
			v_kind.names, v_kind.batch_names, v_kind.batch, v_kind.suspects, p_limit, p_now);
		to_wake := to_wake || (pgqueue._fitting_tasks(p_capacities, v_first.tasks, p_limit, p_now)).row_ids;
		v_obstacles := v_obstacles || v_kind.abandoned || array(
			select o.row_id from unnest(v_kind.overdue, v_kind.keys) o (row_id, key)
			where o.row_id is not null and o.key = any (v_first.backlogs));
	end loop;
	if cardinality(v_obstacles) > 0 then
		select v_obstacles || array_agg(n.row_id) filter (where n.alike) into to_requeue
		from (
			select t.row_id, (t.name, t.policy -> 'requires') is not distinct from (a.name, a.policy -> 'requires') as alike
			from pgqueue.task_live a
			cross join lateral (
				select o.ctid as row_id, o.name, o.policy from pgqueue.task_live o
				where o.namespace = p_namespace and o.waits_for = a.waits_for and o.queue = a.queue and o.priority = a.priority
					and (o.run_after, o.id) > (a.run_after, a.id)
				order by o.run_after, o.id limit 1000
			) t
			where a.namespace = p_namespace and a.ctid = any (v_obstacles) and a.crash_limit is null
			limit 1000
		) n;
	end if;
end
$$;
