-- Returns the IDs of up to p_limit tasks that are blocked by one of the given pauses. p_reasons identifies each pause by the value that its
-- tasks have in waits_for, such as 'pause type send_mail' (see _pause_wait).
create or replace function pgqueue._paused_tasks(p_namespace text, p_reasons text[], p_limit integer)
returns uuid[]
language plpgsql
stable
as $$
begin
	return array(
		select t.id
		from unnest(p_reasons) r (reason)
		cross join lateral (
			select o.id from pgqueue.task_live o
			where o.namespace = p_namespace and o.waits_for = r.reason
			order by o.queue, o.priority desc, o.run_after, o.id -- makes the planner use task_wait_idx, which has this order
			limit p_limit
		) t
		limit p_limit);
end
$$;
