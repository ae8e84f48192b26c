-- Resumes a suspended parent task if a child's outcome ends the parent's wait. _decide_group calls this function when no task has the
-- group's ID. Such a group either holds the children of a step, or is left over from a deleted task. See _decide_group for the parameters,
-- including the OUT parameter woken.
--
-- If p_caller is OUTCOME, verdict is DONE if the parent was resumed, BUSY if the parent could not be locked, and otherwise UNDECIDED. After
-- BUSY or UNDECIDED, _advance_groups inserts a row in group_check, so that maintenance calls this function again.
--
-- If p_caller is MAINTENANCE or SUBSTITUTE (see _advance_groups), the function does not resume the parent itself. It inserts a row in
-- step_check, and _sweep_steps then examines the parent once the parent is not running. That later check handles a child that ends after
-- the parent's handler has begun to wait, but before the worker has suspended the parent. If the group belongs to no step, a MAINTENANCE
-- call deletes the group's rows, and a SUBSTITUTE call does nothing.
create or replace function pgqueue._wake_parent(
	p_namespace text, p_changed_member pgqueue._membership, p_caller text, p_lock_timeout text, out verdict text, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_parent_id uuid;
	v_conditions pgqueue.child_condition[];
begin
	verdict := 'UNDECIDED';
	select m.parent_id into v_parent_id
	from pgqueue.group_member m
	where m.namespace = p_namespace and m.group_id between p_changed_member.group_id and p_changed_member.group_id
	order by m.group_id
	limit 1;
	if p_caller in ('MAINTENANCE', 'SUBSTITUTE') then
		if v_parent_id is not null then
			perform from pgqueue.step s
			where s.namespace = p_namespace and s.task_id = v_parent_id and s.group_id = p_changed_member.group_id limit 1;
			if found then
				perform pgqueue._defer_step_check(p_namespace, v_parent_id);
				verdict := 'DONE';
				return;
			end if;
		end if;
		if p_caller = 'MAINTENANCE' then
			perform pgqueue._delete_groups(p_namespace, array[p_changed_member.group_id]);
		end if;
		return;
	elsif v_parent_id is null or p_caller <> 'OUTCOME' then
		return;
	end if;

	select array_agg(s.until) into v_conditions
	from pgqueue.task_live t
	join pgqueue.step s on s.namespace = p_namespace and s.task_id = v_parent_id and s.lease_number = t.lease_number and s.state = 'WAITING'
	where t.namespace = p_namespace and t.id = v_parent_id and t.status = 'READY' and t.suspended_in = t.lease_number
		and t.run_after > v_now
		and s.group_id = p_changed_member.group_id;
	if v_conditions is null then
		return;
	end if;
	-- Lock the parent only if its wait may be over: either this child's outcome alone ends a wait (the conditions FIRST and FIRST_SUCCESS),
	-- or at most 16 children appear to be pending. The limit is not 0, because those children may be ending in concurrent transactions,
	-- whose changes are not visible yet. The lock serializes these transactions, so that the last one sees that all children have ended.
	perform from pgqueue.group_member m
	where m.namespace = p_namespace and m.group_id = p_changed_member.group_id and m.task_id = p_changed_member.task_id
		and ('FIRST' = any (v_conditions) or 'FIRST_SUCCESS' = any (v_conditions) and m.state = 'SUCCEEDED');
	if not found and pgqueue._pending_members(p_namespace, p_changed_member, 17) > 16 then
		return;
	elsif not pgqueue._lock_group(p_namespace, v_parent_id, p_lock_timeout) then
		verdict := 'BUSY';
	elsif exists (select from pgqueue._open_waits(p_namespace, v_parent_id) w where w.decided) then
		woken := array(select q from pgqueue._resume(p_namespace, v_parent_id, v_now) q);
		verdict := 'DONE';
	end if;
end
$$;
