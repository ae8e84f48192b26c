{{- define "membership edge" -}}
row(coalesce(m.parent_id, m.group_id), m.task_id, case when m.parent_id is null then 'member' else 'child' end,
				(select case when m.joined_at = {{ template "need only end" }} then 'END' else 'SUCCESS' end from pgqueue.task_live t
				where t.namespace = p_namespace and t.id = m.task_id and t.status in ('READY', 'RUNNING') limit 1),
				m.group_id)::pgqueue.wait_edge{{ end -}}
-- Returns rows of group_member as edges, or null if there are none. The field "until" is the most that a task can need of a pending member,
-- and the caller must adjust it to what the waiting task waits for.
-- p_ids: the IDs of groups or, with p_backward, of members. p_succeeded: whether to read the members of a group that have succeeded.
-- p_each, p_total: see _wait_edges.
create or replace function pgqueue._memberships(
	p_namespace text, p_ids uuid[], p_backward boolean, p_succeeded boolean, p_each integer, p_total integer)
returns pgqueue.wait_edge[]
language plpgsql
stable
as $$
declare
	v_edges pgqueue.wait_edge[];
begin
	if p_backward then
		select array_agg(e.edge) into v_edges
		from (
			select {{ template "membership edge" }} as edge
			from unnest(p_ids) i (id)
			cross join lateral (
				select o.group_id, o.parent_id, o.task_id, o.joined_at from pgqueue.group_member o
				where o.namespace = p_namespace and o.task_id between i.id and i.id
				order by o.task_id
				limit p_each
			) m
			limit p_total
		) e;
	elsif p_succeeded then
		select array_agg(e.edge) into v_edges
		from (
			select {{ template "membership edge" }} as edge
			from unnest(p_ids) i (id)
			cross join lateral (
				select o.group_id, o.parent_id, o.task_id, o.joined_at from pgqueue.group_member o
				where o.namespace = p_namespace and o.group_id between i.id and i.id
				order by o.group_id, o.task_id
				limit p_each
			) m
			limit p_total
		) e;
	else
		-- A member that was just retried is pending although its row still says FAILED.
		select array_agg(e.edge) into v_edges
		from (
			select {{ template "membership edge" }} as edge
			from unnest(array['PENDING', 'UNTRACKED', 'FAILED']) k (state)
			cross join unnest(p_ids) i (id)
			cross join lateral (
				select o.group_id, o.parent_id, o.task_id, o.joined_at from pgqueue.group_member o
				where o.namespace = p_namespace and o.state <> 'SUCCEEDED' and o.state = k.state and o.group_id = i.id
				order by o.joined_at, o.task_id
				limit p_each
			) m
			limit p_total
		) e;
	end if;
	return v_edges;
end
$$;
