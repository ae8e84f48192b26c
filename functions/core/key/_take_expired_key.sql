-- Transfers an active key to p_task_id from a pending holder that has expired, without waiting for the holder to end. Here, a running task
-- that was cancelled counts as expired (see the template "key expiry"). The function also examines the other pending tasks with this key,
-- which unique_lock.beside lists. If the holder or one of those tasks has not expired, the first such task holds the key instead of
-- p_task_id.
--
-- taken: true if p_task_id got the key. If it is false, an unexpired task holds the key or the key has changed concurrently, and the caller
-- must read the key again.
-- running: an expired task with this key whose attempt may still be running, or null. The caller makes p_task_id wait for that task to
-- end, so that the two do not overlap.
--
-- An expired READY task loses the key permanently, so it must not start. But a concurrent claim that read the clock before the expiry could
-- still start it. To prevent that, the function postpones the task's run_after to its expiry, so that such a claim sees the task as not yet
-- due. If another transaction has locked the task's row, the function does not wait, and treats the task as running.
--
-- _race_cause recognizes this function by its name, and reports a conflict in it as holder_changed.
create or replace function pgqueue._take_expired_key(
	p_namespace text, p_key uuid, p_holder_id uuid, p_task_id uuid, out taken boolean, out running uuid)
returns record
language plpgsql
volatile
as $$
declare
	v_now timestamptz;
	v_beside uuid[];
	v_id uuid;
	v_task record;
	v_unexpired uuid[];
	v_maybe_running uuid[];
begin
	taken := false;
	select l.beside into v_beside
	from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
	for update;
	if not found then
		return;
	end if;
	v_now := pgqueue._now();
	foreach v_id in array p_holder_id || array_remove(v_beside, p_holder_id) loop
		select t.status, {{ template "key expiry" "t" }} as key_expiry into v_task
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_id and t.status in ('READY', 'RUNNING');
		continue when not found;
		-- The caller saw the holder as expired, but a concurrent enqueue may have extended its expiry since (see _supersede).
		if not pgqueue._past_expiry(v_task.key_expiry, v_now) then
			v_unexpired := v_unexpired || v_id;
			continue;
		elsif v_task.status = 'RUNNING' then
			v_maybe_running := v_id || v_maybe_running;
			continue;
		end if;
		perform from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_id and t.status = 'READY' and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
		for no key update skip locked;
		if found then
			update pgqueue.task_live t
			set run_after = greatest(t.run_after, t.expires_at), requeued_at = v_now
			where t.namespace = p_namespace and t.id = v_id;
		else
			v_maybe_running := v_maybe_running || v_id;
		end if;
	end loop;
	taken := v_unexpired is null;
	running := case when taken then v_maybe_running[1] end;
	v_id := coalesce(v_unexpired[1], p_task_id);
	v_beside := nullif(v_unexpired[2:] || v_maybe_running, '{}');
	update pgqueue.unique_lock l set task_id = v_id, beside = v_beside where l.namespace = p_namespace and l.key = p_key;
end
$$;
