-- Counts the PENDING members of a group, up to p_limit. p_changed_member identifies the group and the member that has just ended.
--
-- The scan starts at that member and runs forward, then backward, in order of joined_at. Members tend to end in the order in which they
-- joined, so this usually finds pending members without reading many dead index entries.
create or replace function pgqueue._pending_members(p_namespace text, p_changed_member pgqueue._membership, p_limit integer)
returns bigint
language plpgsql
stable
as $$
begin
	return (
		select count(*)
		from (
			(select
			from pgqueue.group_member m
			where m.namespace = p_namespace and m.state = 'PENDING' and m.group_id = p_changed_member.group_id
				and (m.joined_at, m.task_id) >= (p_changed_member.joined_at, p_changed_member.task_id)
			order by m.joined_at, m.task_id
			limit p_limit)
			union all
			(select
			from pgqueue.group_member m
			where m.namespace = p_namespace and m.state = 'PENDING' and m.group_id = p_changed_member.group_id
				and (m.joined_at, m.task_id) < (p_changed_member.joined_at, p_changed_member.task_id)
			order by m.joined_at desc, m.task_id desc
			limit p_limit)
			limit p_limit
		) p);
end
$$;
