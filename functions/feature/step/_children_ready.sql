-- Returns whether a parent's wait for the children in a group is over, because the children meet the wait's condition (p_until) or none of
-- them is pending. The result equals the output "met" of _child_outcomes. This function is cheaper, because it stops at the first child
-- that decides the result.
create or replace function pgqueue._children_ready(p_namespace text, p_group_id uuid, p_until pgqueue.child_condition)
returns boolean
language plpgsql
stable
as $$
begin
	perform from (values ('PENDING'), ('UNTRACKED'), ('FAILED')) k (state)
	cross join lateral (
		select o.task_id
		from pgqueue.group_member o
		where o.namespace = p_namespace and o.state <> 'SUCCEEDED' and o.state = k.state and o.group_id = p_group_id
		order by o.joined_at, o.task_id
		offset 0
	) m
	cross join lateral (select o.status, o.superseded_by from pgqueue.task o where o.namespace = p_namespace and o.id = m.task_id limit 1) t
	where t.status in ('READY', 'RUNNING') or t.superseded_by is not null
	limit 1;
	if not found or p_until = 'ALL' then
		return not found;
	end if;
	perform from (
		select o.task_id, o.state
		from pgqueue.group_member o
		where o.namespace = p_namespace and o.group_id between p_group_id and p_group_id
		order by o.group_id
		offset 0
	) m
	left join lateral (
		select o.status, o.superseded_by from pgqueue.task o where o.namespace = p_namespace and o.id = m.task_id limit 1
	) t on true
	where m.state = 'SUCCEEDED' or t.status = 'SUCCESSFUL'
		or p_until = 'FIRST' and (t.status in ('READY', 'RUNNING')) is not true and t.superseded_by is null
	limit 1;
	return found;
end
$$;
