-- Returns the IDs of a lease's running tasks in ascending order, or an empty array if it has none.
create or replace function pgqueue._running_tasks(p_namespace text, p_lease_id uuid)
returns uuid[]
language plpgsql
stable
as $$
begin
	return array(
		select r.id
		from (
			select t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.lease_id between p_lease_id and p_lease_id and t.status = 'RUNNING'
			order by t.lease_id
			offset 0
		) r
		order by r.id);
end
$$;
