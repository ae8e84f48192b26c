-- For _wait_edges: the edges from followers to their predecessors (see _supersede and _take_expired_key).
create or replace function pgqueue._follower_edges(p_namespace text, p_task_ids uuid[], p_backward boolean)
returns pgqueue.wait_edge[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_reasons text[];
	v_ready boolean[];
begin
	if p_backward then
		select array_agg(t.id), array_agg(t.waits_for), array_agg(t.status = 'READY') into v_ids, v_reasons, v_ready
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select o.id, o.waits_for, o.status from pgqueue.task_live o
			where o.namespace = p_namespace and o.waits_for = pgqueue._task_wait(i.id)
			order by o.queue, o.priority desc, o.run_after, o.id -- This ORDER BY makes the planner use task_wait_idx.
		) t;
	else
		select array_agg(i.id), array_agg(t.waits_for), array_agg(t.status = 'READY') into v_ids, v_reasons, v_ready
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.waits_for, o.status from pgqueue.task o where o.namespace = p_namespace and o.id = i.id limit 1) t
		where pgqueue._is_wait(t.waits_for, 'task');
	end if;
	return array(
		select row(f.id, pgqueue._waited_task(f.reason), 'latest', case when f.ready then 'END' end, null)::pgqueue.wait_edge
		from unnest(v_ids, v_reasons, v_ready) f (id, reason, ready));
end
$$;
