-- Returns the shortest retention that a task can have in the namespace after ending with p_status, whatever its type and queue.
create or replace function pgqueue._shortest_retention(p_namespace text, p_status pgqueue.task_status)
returns interval
language plpgsql
stable
parallel safe
as $$
declare
	v_shortest interval := (
		select min(case when p_status = 'SUCCESSFUL' then r.retention else r.failed_retention end)
		from pgqueue.retention r
		where r.namespace = p_namespace);
begin
	return least(v_shortest, (select k.length from pgqueue._retention(p_namespace, p_status, '', '') k));
end
$$;
