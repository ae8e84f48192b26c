-- The tasks that wait for themselves through others: the strongly connected components of the graph of waiting tasks, by the path-based algorithm, in
-- linear time. p_limit bounds the tasks and dependencies that it reads; null reads all.
-- A sequence alone has no cycle. So of the tasks that wait only for their turn, the graph has those that another task waits for, and each
-- task has an edge to the previous one of its sequence in the graph.
create or replace function pgqueue._wait_cycles(p_namespace text, p_limit integer)
returns table (task_id uuid, details text)
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_predecessors uuid[];
	v_sources uuid[];
	v_targets uuid[];
	v_numbers jsonb; -- of each id in v_ids
	v_from integer[];
	v_to integer[];
	v_next integer[]; -- each task's next edge
	v_stack_index integer[]; -- each task's place in v_stack: 0 before its visit, -1 after
	v_stack integer[];
	v_size integer := 0;
	v_path integer[];
	v_depth integer := 0;
	v_starts integer[]; -- where in v_stack the open components start
	v_open integer := 0;
	v_node integer;
begin
	select array_agg(d.id), array_agg(pgqueue._waited_task(d.waits[1])) into v_ids, v_predecessors
	from pgqueue._dependent_tasks(p_namespace, p_limit) d;
	select array_agg(a.source), array_agg(a.target) into v_sources, v_targets
	from (
		select i.id as source, m.task_id as target
		from unnest(v_ids, v_predecessors) i (id, predecessor)
		cross join lateral (
			(select o.task_id from pgqueue.group_member o
			where o.namespace = p_namespace and o.state in ('PENDING', 'UNTRACKED') and o.group_id = i.id
			limit p_limit)
			union all
			select i.predecessor
		) m
		limit 10 * p_limit
	) a;
	perform from pgqueue.sequence_lock l where l.namespace = p_namespace order by l.key limit 1;
	if found then
		v_ids := v_ids || array(
			select distinct t.id
			from unnest(v_targets) i (id)
			cross join lateral (
				select o.id, o.status, o.waits_for from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1
			) t
			where t.status = 'READY' and pgqueue._is_wait(t.waits_for, 'sequence')
			order by t.id);
		select v_sources || array_agg(a.id), v_targets || array_agg(a.previous) into v_sources, v_targets
		from (
			select i.id, lag(i.id) over (partition by e.key order by e.number) as previous
			from unnest(v_ids) i (id)
			cross join lateral {{ template "entry of" "i.id" }} e
		) a;
	end if;
	select jsonb_object_agg(i.id, i.number), array_agg(0), array_agg(0) into v_numbers, v_next, v_stack_index
	from unnest(v_ids) with ordinality i (id, number);
	select array_agg(e.source order by e.source), array_agg((v_numbers -> e.target::text)::integer order by e.source) into v_from, v_to
	from (select (v_numbers -> a.source::text)::integer as source, a.target from unnest(v_sources, v_targets) a (source, target)) e
	where v_numbers ? e.target::text;
	for v_edge in reverse coalesce(cardinality(v_from), 0) .. 1 loop
		v_next[v_from[v_edge]] := v_edge;
	end loop;
	foreach v_node in array coalesce(v_from, '{}') loop
		loop
			if v_stack_index[v_node] = 0 then
				v_size := v_size + 1;
				v_stack[v_size] := v_node;
				v_stack_index[v_node] := v_size;
				v_open := v_open + 1;
				v_starts[v_open] := v_size;
				v_depth := v_depth + 1;
				v_path[v_depth] := v_node;
			end if;
			while v_stack_index[v_node] > 0 and v_starts[v_open] > v_stack_index[v_node] loop
				v_open := v_open - 1;
			end loop;
			exit when v_depth = 0;
			v_node := v_path[v_depth];
			if v_from[v_next[v_node]] = v_node then
				v_next[v_node] := v_next[v_node] + 1;
				v_node := v_to[v_next[v_node] - 1];
				continue;
			end if;
			v_depth := v_depth - 1;
			continue when v_starts[v_open] <> v_stack_index[v_node];
			for v_at in v_starts[v_open] .. v_size loop
				v_stack_index[v_stack[v_at]] := -1;
				continue when v_starts[v_open] = v_size;
				task_id := v_ids[v_stack[v_at]];
				details := format('it is in a dependency cycle of %s tasks that includes %s', v_size - v_starts[v_open] + 1,
					v_ids[v_stack[case when v_at = v_size then v_starts[v_open] else v_at + 1 end]]);
				return next;
			end loop;
			v_size := v_starts[v_open] - 1;
			v_open := v_open - 1;
		end loop;
	end loop;
end
$$;
