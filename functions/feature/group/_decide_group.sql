-- Checks the states of a group's members, and updates the task that waits for them. That task has the same ID as the group. It is
-- unblocked, discarded, left waiting, or made READY again after an earlier discard (see _revive_dependent). If no task has the group's ID,
-- as when the members are the children of a step, the function calls _wake_parent instead.
--
-- p_changed_member: the group, and a member that just changed.
-- p_caller: see _advance_groups. p_lock_timeout: see _lock_group.
-- p_retried: true if an operator has just retried the waiting task. If a required member has not succeeded, the task then waits for that
-- member instead of being discarded again.
--
-- verdict is one of:
--   - DONE: no member is pending, and the waiting task was updated accordingly.
--   - BUSY: a lock or an outdated snapshot prevented a decision, so the call must be repeated.
--   - UNDECIDED: any other case, for example if members are pending.
-- changed: true if the waiting task's status changed, which affects the groups that it is a member of.
-- woken: the queues to notify.
create or replace function pgqueue._decide_group(
	p_namespace text, p_changed_member pgqueue._membership, p_caller text, p_lock_timeout text, p_retried boolean,
	out verdict text, out changed boolean, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_id constant uuid := p_changed_member.group_id;
	v_locked boolean := false;
	v_task record;
	v_member text;
	v_progress record;
	v_discarded boolean;
	v_end record;
	v_ended pgqueue._ended_task;
	-- If at most this many members are pending, the function locks the task that waits for the group, and then checks the members again.
	-- Without the lock, two transactions that end the last two members concurrently would each see the other's member as pending, and
	-- neither would unblock the task. With it, the second transaction waits for the first and sees its change. Only OUTCOME calls end
	-- members, so the number is 0 for other callers.
	v_serialize_below constant integer := case when p_caller = 'OUTCOME' then 16 else 0 end;
begin
	verdict := 'UNDECIDED';
	changed := false;
	loop
		select t.status, pgqueue._waits(t.waits_for, t.also_waits_for) as waits, t.large_group, t.expires_at into v_task
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = v_id;
		v_member := pgqueue._find_wait(v_task.waits, 'member');
		if not found then
			select w.verdict, w.woken into verdict, woken
			from pgqueue._wake_parent(p_namespace, p_changed_member, p_caller, p_lock_timeout) w;
			return;
		elsif v_task.status = 'DISCARDED' then
			changed := pgqueue._revive_dependent(p_namespace, v_id, v_task.waits, p_caller = 'RETRY');
			if changed is false then
				return;
			end if;
			v_locked := changed is not null;
		elsif v_task.status <> 'READY' or not pgqueue._waits_for_members(v_id, v_task.waits) or p_caller = 'OUTCOME'
			and v_task.large_group then
			return;
		elsif v_locked then
			exit;
		elsif p_caller <> 'RETRY' and v_member is null and pgqueue._pending_members(p_namespace, p_changed_member, v_serialize_below + 1)
			> v_serialize_below then
			return;
		else
			v_locked := pgqueue._lock_group(p_namespace, v_id, p_lock_timeout);
		end if;
		if not v_locked or current_setting('pgqueue.sealed_in_snapshot', true) = 'on' then
			-- Either a lock was not available, or seal_group has set pgqueue.sealed_in_snapshot. That setting means that this transaction
			-- sealed a group above READ COMMITTED. It cannot see members that joined after its snapshot, so it must leave the decision to
			-- maintenance.
			verdict := 'BUSY';
			return;
		end if;
	end loop;

	v_progress := pgqueue._group_progress(p_namespace, v_id);
	if v_progress.pending then
		if v_member is not null then
			woken := pgqueue._set_waits(p_namespace, v_id, array_remove(v_task.waits, v_member));
		end if;
		return;
	elsif current_setting('pgqueue.expiring_in_slices', true) = 'true' and pgqueue._past_expiry(v_task.expires_at, pgqueue._now()) then
		-- _sweep_expiry has yet to reach this task. Proposing READY discards it as expired, so it does not halt its sequence, and keeps its
		-- dependencies for a retry.
		v_end := pgqueue._end_tasks(p_namespace, array[v_id], '{READY}', pgqueue._now());
		v_discarded := true;
	elsif v_progress.failed_id is null or pgqueue._group_wait(v_id, 'success') <> all (v_task.waits) then
		woken := pgqueue._set_waits(p_namespace, v_id, pgqueue._without_members(v_id, v_task.waits));
	elsif p_retried or v_member is not null then
		woken := pgqueue._set_waits(p_namespace, v_id, array_remove(v_task.waits, v_member) || pgqueue._member_wait(v_progress.failed_id));
	else
		v_end := pgqueue._end_tasks(p_namespace, array[v_id], '{DISCARDED}', pgqueue._now(), p_failed_member => v_progress.failed_id);
		v_discarded := true;
	end if;
	if v_discarded then
		-- The discarded task may be a member of other groups. Clear its field grouped, so that _on_ended does not call _advance_groups for
		-- those groups. The loop in the calling _advance_groups updates them instead, so a long chain of dependencies causes no deep
		-- recursion.
		v_ended := (v_end.ended)[1][1];
		if v_ended.task_id is not null then
			v_ended.grouped := null;
			woken := array(select q from pgqueue._on_ended(p_namespace, array[v_ended]) q);
		end if;
		changed := true;
	end if;
	verdict := 'DONE';
end
$$;
