-- Stores the final statuses of deleted tasks in their windows, which outlive them.
create or replace function pgqueue._copy_window_statuses(p_namespace text, p_tasks pgqueue.member_result[])
returns void
language plpgsql
volatile
as $$
begin
	with held as materialized (
		select k.row_id, d.status
		from unnest(p_tasks) d
		cross join lateral (
			-- Skip a locked window: another transaction is deleting it or giving it to a new task, so the window no longer needs the
			-- deleted task's status.
			select o.ctid as row_id from pgqueue.unique_window o
			where o.namespace = p_namespace and o.task_id between d.task_id and d.task_id
				and o.task_id <> '00000000-0000-0000-0000-000000000000'
			order by o.task_id for no key update skip locked
		) k
	)
	update pgqueue.unique_window w set task_status = h.status from held h where w.namespace = p_namespace and w.ctid = h.row_id;
end
$$;
