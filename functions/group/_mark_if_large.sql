-- Sets large_group on a group's task, which the caller has locked, if the group has more than 10,000 members. To find that no member is
-- pending, a scan must skip the dead index entries of all members that have ended. For a large group only maintenance does that scan, which
-- keeps the work of an outcome bounded.
create or replace function pgqueue._mark_if_large(p_namespace text, p_group_id uuid)
returns void
language plpgsql
volatile
as $$
begin
	perform from pgqueue.group_member m
	where m.namespace = p_namespace and m.group_id between p_group_id and p_group_id
	order by m.group_id offset 10000 limit 1;
	if found then
		update pgqueue.task_live t set large_group = true where t.namespace = p_namespace and t.id = p_group_id;
	end if;
end
$$;
