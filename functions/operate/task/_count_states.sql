{{- $columns := `t.id, t.queue, t.name, t.status, t.attempt + coalesce(t.earlier_failures, 0) as attempt, t.run_after,
			pgqueue._blocked_by(t.claimable, t.waits_for) as waits_for, t.suspended_in = t.lease_number as suspended` -}}
{{- $selected := `t.queue = coalesce(p_queue, t.queue) and t.name = coalesce(p_task_name, t.name)` -}}
-- The counts of count_states, from up to p_max tasks of each kind.
create or replace function pgqueue._count_states(p_namespace text, p_task_name text, p_queue text, p_max integer)
returns setof pgqueue.state_count
language plpgsql
stable
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_halting constant uuid[] := pgqueue._halting_tasks(p_namespace, p_max);
	v_queues text[];
	v_priorities integer[];
	v_lanes text[];
	v_due uuid[];
	v_due_capped boolean;
begin
	select l.queues, l.priorities, l.lanes into v_queues, v_priorities, v_lanes
	from pgqueue._claimable_lanes(p_namespace, p_queue,
		array[{{ template "timer lane" }}, {{ template "unkeyed lane" }}], p_max) l;
	-- No index has the status. So sample each partial index of task_live, which keeps a backlog in one state from hiding the others. A
	-- count is exact if the samples that cover its state are complete.
	return query
	with sample as materialized (
		(select 'claimable' as source, s.*
		from (select distinct q.name from unnest(v_queues) q (name) order by q.name) q
		cross join lateral (
			select {{ $columns }}
			from pgqueue.task_live t where t.namespace = p_namespace and t.claimable and t.queue = q.name
			order by t.priority desc, t.lane, t.run_after, t.id limit p_max
		) s
		limit p_max)
		union all
		(select 'future', s.*
		from unnest(v_queues, v_priorities, v_lanes) l (queue, priority, lane)
		cross join lateral (
			select {{ $columns }}
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.claimable and t.queue = l.queue and t.priority = l.priority and t.lane = l.lane
				and t.run_after > v_now
			order by t.run_after, t.id limit p_max
		) s
		limit p_max)
		union all
		(select 'waiting', {{ $columns }}
		from pgqueue.task_live t where t.namespace = p_namespace and t.waits_for is not null order by t.waits_for limit p_max)
		union all
		(select 'leased', {{ $columns }}
		from pgqueue.task_live t where t.namespace = p_namespace and t.lease_id is not null order by t.lease_id desc limit p_max)
	), incomplete as materialized (
		select s.source from sample s group by s.source having count(*) = p_max
		union all
		select s.source from unnest(array['claimable', 'future']) s (source) where cardinality(v_lanes) = p_max
	), live as materialized (
		select distinct on (t.id) t.* from sample t where {{ $selected }} order by t.id
	), archived as materialized (
		select t.status, t.tasks from pgqueue._archived t where t.namespace = p_namespace and {{ $selected }}
	)
	select s.state,
		(select count(*) from live t
			where pgqueue._in_states(s.states, t.status, t.attempt, t.run_after, t.waits_for, t.suspended, v_now))
			+ (select coalesce(sum(a.tasks), 0)::bigint from archived a where a.status::text = s.state),
		exists (select from incomplete i where i.source = any (s.sources))
	from (
		select v.*, array[v.state] as states
		from (values
			(1, 'READY', '{claimable,waiting}'::text[]), (2, 'RUNNING', '{leased}'), (3, 'SUCCESSFUL', '{leased}'),
			(4, 'FAILED', '{leased}'), (5, 'LOST', '{leased}'), (6, 'DISCARDED', '{leased}'), (7, 'RETRYING', '{claimable,waiting}'),
			(8, 'SCHEDULED', '{future,waiting}'), (9, 'BLOCKED', '{future,waiting}')
		) v (ordinal, state, sources)
		offset 0
	) s
	order by s.ordinal;
	return query
	select 'HALTING', count(*), cardinality(v_halting) = p_max
	from unnest(v_halting) h (id)
	cross join lateral (
		select o.queue, o.name from pgqueue.task o where o.namespace = p_namespace and o.id between h.id and h.id order by o.id limit 1
	) t
	where {{ $selected }};
	select d.ids, d.capped into v_due, v_due_capped from pgqueue._due_tasks(p_namespace, p_queue, v_now, p_max) d;
	if p_task_name is not null then
		v_due := array(
			select d.id
			from unnest(v_due) d (id)
			cross join lateral (
				select o.name from pgqueue.task_live o
				where o.namespace = p_namespace and o.id between d.id and d.id order by o.id limit 1
			) t
			where t.name = p_task_name);
	end if;
	return query select text 'DUE', cardinality(v_due)::bigint, v_due_capped;
end
$$;
