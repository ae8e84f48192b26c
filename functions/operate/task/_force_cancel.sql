-- Locks a task for a forced cancel and, if the task is RUNNING, records its attempt as DISCARDED. The caller then ends the task.
-- Raises PQ009 if the lock is not available within 2 seconds. The wait is limited because a stuck handler may hold the lock indefinitely,
-- by calling pgqueue.guard in a transaction that it never ends.
create or replace function pgqueue._force_cancel(p_namespace text, p_task_id uuid, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_lock_timeout text := current_setting('lock_timeout');
	v_task record;
	v_worker text;
begin
	begin
		perform pgqueue._set_lock_timeout('2s');
		select t.status, t.lease_id, t.lease_number, t.attempt, t.started_at into v_task
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = p_task_id
		for no key update;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
	exception when lock_not_available then
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot force task %s to end, an open transaction has locked it', p_task_id),
			detail = jsonb_build_object('task_id', p_task_id)::text,
			hint = 'Its handler may have called guard. Restart the worker, or end that session with pg_terminate_backend.';
	end;
	if v_task.status in ('READY', 'RUNNING') then
		perform pgqueue._check_match(p_namespace, array[p_task_id]); -- before the attempt below becomes the task's last error
	end if;
	if v_task.status = 'RUNNING' then
		select l.worker into v_worker from pgqueue.lease l where l.namespace = p_namespace and l.id = v_task.lease_id;
		insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, worker, started_at, finished_at, error, error_type)
		values (p_namespace, p_task_id, v_task.lease_number, v_task.attempt, 'DISCARDED', v_worker, v_task.started_at, p_now,
			'cancelled by force, without waiting for the handler', 'pgqueue.ForcedCancel');
	end if;
end
$$;
