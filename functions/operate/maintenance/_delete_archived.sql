-- Deletes the rows p_ctids of task_history, which the caller has locked, and their dependent rows. Returns the IDs of the deleted tasks.
--
-- Two kinds of task are kept instead. The function sets their column kept_for, which excludes them from pruning:
-- - A member of a group is kept while the task that waits for the group is pending. Its kept_for is the ID of that waiting task.
-- - A task that halts a sequence is kept until a retry or discard moves it back to task_live. Its kept_for is its own ID.
create or replace function pgqueue._delete_archived(p_namespace text, p_ctids tid[])
returns uuid[]
language plpgsql
strict
as $$
declare
	-- Whether the namespace has any group members. None of the tasks can join a group after this check, because joining requires a lock on
	-- the task's row (see _pin_tasks), which conflicts with the caller's lock.
	v_has_groups constant boolean := exists (select from pgqueue.group_member m where m.namespace = p_namespace);
	v_deleted pgqueue.member_result[];
	v_ids uuid[];
	v_failure_tasks uuid[];
	v_has_failed_keys constant boolean := exists (select from pgqueue.failed_key f where f.namespace = p_namespace);
	v_succeeded pgqueue._keyed_task[];
	v_failed pgqueue._keyed_task[];
	v_recorded uuid[]; -- the tasks that may have a row in failed_key
begin
	if v_has_groups then
		with needed as materialized (
			select t.ctid as row_id, g.id
			from pgqueue.task_history t
			cross join lateral (
				select w.id
				from pgqueue.group_member m
				cross join lateral (
					select w.id from pgqueue.task_live w
					where w.namespace = p_namespace and w.id = coalesce(m.parent_id, m.group_id) and w.status in ('READY', 'RUNNING')
					limit 1
				) w
				where m.namespace = p_namespace and m.task_id between t.id and t.id
				order by m.task_id
				limit 1
			) g
			where t.namespace = p_namespace and t.ctid = any (p_ctids)
		)
		update pgqueue.task_history t set kept_for = n.id from needed n where t.namespace = p_namespace and t.ctid = n.row_id;
	end if;
	update pgqueue.task_history t
	set kept_for = t.id
	where t.namespace = p_namespace and t.ctid = any (array(
		select h.row_id
		from (
			select o.ctid as row_id, o.id from pgqueue.task_history o
			where o.namespace = p_namespace and o.ctid = any (p_ctids) and o.sequence_key is not null
			offset 0 -- otherwise the cost of the condition below makes a scan of a small history look cheaper than the ctids
		) h
		where (select e.halts from {{ template "entry of" "h.id" }} e)));
	-- The rows updated above have new ctids, so this statement does not delete them. A task's result can be large, so it is passed to
	-- _on_deleted only if the task is in a group whose waiting task has not succeeded and may still need it.
	with deleted as (
		delete from pgqueue.task_history t
		where t.namespace = p_namespace and t.ctid = any (p_ctids)
		returning t.failure_task_id,
			t.id, t.name, t.status, case when v_has_groups then t.result end as result,
			{{ template "discard reason" "t" }} as reason,
			t.lock_key, t.lease_number, t.requested_at, t.generation, t.created_at
	)
	select array_agg(row(g.id, g.name, g.status, n.result, g.reason)::pgqueue.member_result), array_agg(g.id),
		array_agg(g.failure_task_id) filter (where g.failure_task_id is not null),
		array_agg({{ template "keyed task" "g" }}) filter (where f.found and g.status = 'SUCCESSFUL'),
		array_agg({{ template "keyed task" "g" }}) filter (where f.found and g.status in ('FAILED', 'LOST')),
		array_agg(g.id) filter (where v_has_failed_keys and g.lock_key is not null and (g.status <> 'SUCCESSFUL' or g.lease_number > 1))
	into v_deleted, v_ids, v_failure_tasks, v_succeeded, v_failed, v_recorded
	from deleted g
	left join lateral (
		{{ template "open failed key" "g" }} and o.task_id <> g.id and v_has_failed_keys
		order by o.key
		limit 1
	) f on true
	left join lateral (
		select g.result
		from pgqueue.group_member m
		cross join lateral (
			select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = coalesce(m.parent_id, m.group_id) limit 1) w
		where m.namespace = p_namespace and m.task_id between g.id and g.id and w.status <> 'SUCCESSFUL' and g.result is not null
		order by m.task_id
		limit 1
	) n on true;
	if v_has_failed_keys then
		perform pgqueue._delete_failed_keys(p_namespace, v_recorded);
		perform pgqueue._record_successors(p_namespace, v_succeeded, true), pgqueue._record_successors(p_namespace, v_failed, false);
	end if;
	perform pgqueue._update_failure_records(p_namespace, v_failure_tasks);
	perform pgqueue._on_deleted(p_namespace, v_deleted, v_ids);
	return v_ids;
end
$$;
