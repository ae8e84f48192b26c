-- For _wait_edges: the edges from tasks to the members of their groups. See _memberships for the parameters.
create or replace function pgqueue._member_edges(
	p_namespace text, p_task_ids uuid[], p_backward boolean, p_succeeded boolean, p_each integer, p_total integer)
returns pgqueue.wait_edge[]
language plpgsql
stable
as $$
declare
	v_edges pgqueue.wait_edge[] := pgqueue._memberships(p_namespace, p_task_ids, p_backward, p_succeeded, p_each, p_total);
begin
	if v_edges is null then
		return null;
	end if;
	select array_agg(row(e.task_id, e.awaited_id, e.kind, case
		when pgqueue._group_wait(e.task_id, 'open') = any (t.waits) then 'SEAL'
		when pgqueue._group_wait(e.task_id, 'success') = any (t.waits) then e.until
		when pgqueue._group_wait(e.task_id, 'end') = any (t.waits) then 'END' end, e.group_id)::pgqueue.wait_edge)
	into v_edges
	from unnest(v_edges) e
	left join lateral (
		select pgqueue._waits(o.waits_for, o.also_waits_for) as waits from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = e.task_id and o.status = 'READY' and e.until is not null
		limit 1
	) t on true
	where e.kind = 'member';
	return v_edges;
end
$$;
