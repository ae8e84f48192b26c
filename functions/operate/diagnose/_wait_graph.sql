-- Builds the graph of waiting tasks for _wait_cycles.
-- ids: the task IDs that are the graph's nodes. sources, targets: its edges, where the task sources[i] waits for the task targets[i].
-- p_limit: bounds the number of tasks and dependencies that the function reads. Null means no bound.
--
-- The tasks of a sequence cannot form a cycle by themselves. So a task that waits only for its turn in a sequence is a node only if another
-- task waits for it. Each node in a sequence gets an edge to the nearest earlier node of that sequence.
create or replace function pgqueue._wait_graph(p_namespace text, p_limit integer, out ids uuid[], out sources uuid[], out targets uuid[])
returns record
language plpgsql
stable
as $$
declare
	v_predecessors uuid[];
begin
	select array_agg(d.id), array_agg(pgqueue._waited_task(d.waits[1])) into ids, v_predecessors
	from pgqueue._dependent_tasks(p_namespace, p_limit) d;
	select array_agg(a.source), array_agg(a.target) into sources, targets
	from (
		select i.id as source, m.task_id as target
		from unnest(ids, v_predecessors) i (id, predecessor)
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
		ids := ids || array(
			select distinct t.id
			from unnest(targets) i (id)
			cross join lateral (
				select o.id, o.status, o.waits_for from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1
			) t
			where t.status = 'READY' and pgqueue._is_wait(t.waits_for, 'sequence')
			order by t.id);
		select sources || array_agg(a.id), targets || array_agg(a.previous) into sources, targets
		from (
			select i.id, lag(i.id) over (partition by e.key order by e.number) as previous
			from unnest(ids) i (id)
			cross join lateral {{ template "entry of" "i.id" }} e
		) a;
	end if;
end
$$;
