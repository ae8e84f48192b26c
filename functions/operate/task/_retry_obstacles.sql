-- Returns what would make retry refuse a task, from the conditions that _revive and its hooks check. It takes no locks.
-- impossible: no argument helps, because the task is missing, pending or successful, or is a failure task that was withdrawn.
-- expired: the retry needs ignore_expiry.
-- compensated: it needs ignore_failure_task.
-- running_id: a failure task that must end first.
-- parent_id: a task in its sequence that should end first (see _parent_ahead).
-- retryable: there is none of these obstacles.
-- status, sequence_number, created_at: the task's columns, which saves callers a second lookup.
create or replace function pgqueue._retry_obstacles(
	p_namespace text, p_task_id uuid, p_now timestamptz,
	out impossible boolean, out expired boolean, out compensated boolean, out running_id uuid, out parent_id uuid,
	out retryable boolean, out status pgqueue.task_status, out sequence_number bigint, out created_at timestamptz)
returns record
language plpgsql
stable
as $$
declare
	v_id uuid;
	v_task record;
	v_obstacle text;
begin
	select t.status, t.expires_at, t.failure_task_id, t.sequence_key, t.sequence_number, t.created_at into v_task
	from pgqueue.task t
	where t.namespace = p_namespace and t.id = p_task_id;
	status := v_task.status;
	sequence_number := v_task.sequence_number;
	created_at := v_task.created_at;
	select r.outdated into impossible from pgqueue.failure_record r where r.namespace = p_namespace and r.task_id = p_task_id;
	impossible := impossible is true or (v_task.status in ('FAILED', 'LOST', 'DISCARDED')) is not true;
	expired := pgqueue._past_expiry(v_task.expires_at, p_now) is true;
	if v_task.sequence_key is not null and not impossible then
		parent_id := pgqueue._parent_ahead(p_namespace, p_task_id, v_task.sequence_key);
	end if;
	compensated := false;
	v_id := v_task.failure_task_id;
	while v_id is not null loop -- a failure task can have one of its own
		select t.status, t.lease_number, t.failure_task_id into v_task from pgqueue.task t where t.namespace = p_namespace and t.id = v_id;
		v_obstacle := pgqueue._failure_obstacle(v_task.status, v_task.lease_number);
		compensated := compensated or v_obstacle is not null;
		running_id := case when v_obstacle = 'running' then v_id end;
		v_id := v_task.failure_task_id;
	end loop;
	retryable := not (impossible or expired or compensated) and parent_id is null;
end
$$;
