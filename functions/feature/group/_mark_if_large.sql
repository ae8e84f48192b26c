-- Sets large_group on the task that waits for a group, if the group has more than 10,000 members. The caller must have locked that task.
--
-- A member's outcome normally checks whether any other member is still pending. That scan may have to skip a dead index entry for every
-- member that has ended. If large_group is set, outcomes leave the scan to maintenance, so that their cost stays bounded.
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
