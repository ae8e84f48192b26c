-- Returns the IDs of the parent tasks whose wait for their children may be over, although maintenance has not checked that yet. A parent is
-- included if group_check has a row for one of its children or for a group of its children, or if one of its children is UNTRACKED (see
-- _insert_members).
create or replace function pgqueue._unchecked_parents(p_namespace text)
returns uuid[]
language plpgsql
stable
as $$
begin
	return array(
		select m.parent_id
		from pgqueue.group_check c
		cross join lateral (
			(select o.parent_id from pgqueue.group_member o
			where o.namespace = p_namespace and o.group_id between c.task_id and c.task_id and not c.as_member order by o.group_id limit 1)
			union all
			(select o.parent_id from pgqueue.group_member o
			where o.namespace = p_namespace and o.task_id between c.task_id and c.task_id and c.as_member order by o.task_id)
		) m
		where c.namespace = p_namespace and m.parent_id is not null
		union
		select m.parent_id from pgqueue.group_member m
		where m.namespace = p_namespace and m.state = 'UNTRACKED' and m.parent_id is not null);
end
$$;
