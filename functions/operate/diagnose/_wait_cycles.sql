-- Returns the tasks that wait for themselves through other tasks. They form the strongly connected components of _wait_graph that have more
-- than one node, which Gabow's path-based algorithm finds in linear time. The depth-first search is iterative, because the graph can be
-- deeper than the call stack.
-- p_limit: see _wait_graph.
create or replace function pgqueue._wait_cycles(p_namespace text, p_limit integer)
returns table (task_id uuid, details text)
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_sources uuid[];
	v_targets uuid[];
	v_numbers jsonb; -- maps each ID to its index in v_ids
	v_from integer[];
	v_to integer[];
	v_next integer[]; -- for each task, the index in v_from and v_to of its next unvisited edge
	v_stack_index integer[]; -- each task's index in v_stack: 0 before its visit, -1 once its component is complete
	v_stack integer[]; -- the visited tasks whose strongly connected component is not yet complete
	v_size integer := 0;
	v_path integer[]; -- the current path of the search
	v_depth integer := 0;
	v_starts integer[]; -- the index in v_stack at which each incomplete component starts
	v_open integer := 0;
	v_node integer;
begin
	select g.ids, g.sources, g.targets into v_ids, v_sources, v_targets from pgqueue._wait_graph(p_namespace, p_limit) g;
	-- Number the tasks from 1, and sort the edges by their source.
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
			-- An edge to a task that is still on v_stack closes a cycle. Merge that task's component with all later incomplete ones.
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
			-- The component is complete. It is a cycle if it has more than one task.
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
