-- Copies the outcomes of deleted tasks to their rows in group_member, and asks maintenance to check the groups in which a member's state
-- changed. If the task that waits for a group has already succeeded, it will never run again to read the members' results and errors. For
-- such a group, the function stores only each member's state.
create or replace function pgqueue._copy_member_outcomes(p_namespace text, p_tasks pgqueue.member_result[])
returns void
language plpgsql
volatile
as $$
declare
	v_groups uuid[];
	v_now timestamptz := pgqueue._now();
begin
	with outcome as materialized (
		select m.row_id, m.state as old_state, pgqueue._member_state(d.status) as state, k.name, k.status, k.result, k.error
		from unnest(p_tasks) d
		cross join lateral (
			-- Skipping locked rows is safe. A transaction updates a row of group_member only while it holds the lock on the member task,
			-- and this transaction holds that lock. So another transaction can have locked the row only in order to delete its group.
			select o.ctid as row_id, coalesce(o.parent_id, o.group_id) as waiting_id, o.state from pgqueue.group_member o
			where o.namespace = p_namespace and o.task_id between d.task_id and d.task_id
			order by o.task_id for no key update skip locked
		) m
		left join lateral (
			select d.name, d.status, d.result, coalesce(d.error, (
					select a.error from pgqueue.attempt a
					where a.namespace = p_namespace and a.task_id = d.task_id and d.status <> 'SUCCESSFUL'
					order by a.lease_number desc
					limit 1)) as error
			from pgqueue.task g
			where g.namespace = p_namespace and g.id = m.waiting_id and g.status <> 'SUCCESSFUL'
			limit 1
		) k on true
	), written as (
		update pgqueue.group_member m
		set state = o.state, name = o.name, status = o.status, result = o.result, error = o.error,
			changed_at = coalesce(case when o.state = o.old_state then m.changed_at end, v_now)
		from outcome o
		where m.namespace = p_namespace and m.ctid = o.row_id
		returning m.group_id, o.state <> o.old_state as changed
	)
	select array_agg(w.group_id) filter (where w.changed) into v_groups from written w;
	perform pgqueue._defer_group_check(p_namespace, v_groups, false);
end
$$;
