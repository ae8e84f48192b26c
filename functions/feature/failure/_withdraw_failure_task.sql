-- Withdraws the failure task of p_task_id, which _revive has locked and is about to make READY again. A failure task is enqueued when a
-- task fails permanently, and may undo that task's work, so the two must not both run. To withdraw it, this function marks its row in
-- failure_record as outdated, and discards it if it is READY. Returns true if the failure task was withdrawn, or if there is none.
--
-- This function changes nothing if the failure task is running, or if it may have run (_may_have_run) and p_ignore_failure_task is not set.
-- It then raises an error if p_by_operator is true, and otherwise returns false. It also raises an error if p_task_id is itself a withdrawn
-- failure task.
create or replace function pgqueue._withdraw_failure_task(
	p_namespace text, p_task_id uuid, p_by_operator boolean, p_ignore_failure_task boolean)
returns boolean
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_outdated boolean;
	v_id uuid;
	v_status pgqueue.task_status;
	v_lease_number integer;
	v_obstacle text;
	v_locked boolean := false;
	v_detail text;
begin
	-- If p_task_id is itself a failure task that was withdrawn (r.outdated), it must not be made READY again. Above READ COMMITTED, FOR
	-- SHARE raises a serialization failure if r.outdated was set after this transaction's snapshot, so a stale value is never used.
	select r.outdated, r.failed_task_id into v_outdated, v_id
	from pgqueue.failure_record r
	where r.namespace = p_namespace and r.task_id = p_task_id
	for share;
	if v_outdated then
		perform from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_task_id and t.replaced_by is not null;
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot retry task %s, it is %s', p_task_id,
				case when found then 'a failure task that a copy has replaced' else 'the failure task of a task that has been retried' end),
			detail = jsonb_build_object('task_id', p_task_id, 'cause', 'failure_task', 'failed_task_id', v_id)::text,
			hint = case when found then 'Retry the copy instead.' else 'If that task fails again, it gets a new failure task.' end;
	end if;
	select t.failure_task_id into v_id from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_task_id;
	if v_id is null then
		return true;
	end if;
	begin
		-- Check the failure task without a lock first, because a running handler may keep it locked for a long time. Then lock it (_reopen)
		-- and check again.
		loop
			select t.status, t.lease_number into v_status, v_lease_number
			from pgqueue.task t
			where t.namespace = p_namespace and t.id = v_id;
			v_obstacle := pgqueue._failure_obstacle(v_status, v_lease_number);
			if v_obstacle = 'running' or v_obstacle = 'started' and p_ignore_failure_task is not true then
				raise sqlstate 'PQP00'; -- rolls back this block, which releases the lock
			end if;
			exit when v_locked or v_status is null;
			v_locked := pgqueue._reopen(p_namespace, v_id, '{READY,SUCCESSFUL,FAILED,LOST,DISCARDED}');
		end loop;
	exception when sqlstate 'PQP00' then
		v_detail := jsonb_build_object('task_id', p_task_id, 'cause', 'failure_task', 'failure_task_id', v_id)::text;
	end;
	if v_detail is null then
		-- The failure task may have a failure task of its own, which must be withdrawn too.
		perform pgqueue._withdraw_failure_task(p_namespace, v_id, p_by_operator, p_ignore_failure_task);
		update pgqueue.failure_record r set outdated = true where r.namespace = p_namespace and r.task_id = v_id;
		if v_status = 'READY' then
			perform pgqueue._notify(p_namespace, q)
			from pgqueue._end_tasks(p_namespace, array[v_id], '{DISCARDED}', v_now) e, pgqueue._on_ended(p_namespace, e.ended) q;
		elsif coalesce(v_status, 'SUCCESSFUL') = 'SUCCESSFUL' then
			-- The earlier runs have been undone, so the task needs another failure task only if it runs again. A failure task that has been
			-- deleted before the task that failed has normally succeeded, because successes have the shorter retention.
			update pgqueue.task_live t set has_run = false where t.namespace = p_namespace and t.id = p_task_id;
		end if;
		return true;
	elsif not p_by_operator then
		return false;
	elsif v_obstacle = 'running' then
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot retry task %s, its failure task is running', p_task_id),
			detail = v_detail, hint = 'Wait until the failure task has ended, or cancel it.';
	end if;
	raise exception using errcode = 'PQ009',
		message = format('invalid state: cannot retry task %s, its failure task may have undone its work', p_task_id), detail = v_detail,
		hint = 'To retry it anyway, pass ignore_failure_task. Add start_over to repeat its steps.';
end
$$;
