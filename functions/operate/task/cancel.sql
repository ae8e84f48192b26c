create or replace function pgqueue.cancel(
	task_id uuid,
	namespace text default null,
	force boolean default null)
returns pgqueue.task_status
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('cancel', cancel.namespace);
	v_now timestamptz := pgqueue._now();
	v_status pgqueue.task_status;
	v_requested_at timestamptz;
begin
	if cancel.force then
		perform pgqueue._force_cancel(v_namespace, cancel.task_id, v_now);
	end if;
	select t.cancel_requested_at into v_requested_at
	from pgqueue.task_live t
	where t.namespace = v_namespace and t.id = cancel.task_id and t.status in ('READY', 'RUNNING')
	for no key update;
	if found and cancel.force is not true then
		perform pgqueue._check_match(v_namespace, array[cancel.task_id]);
	end if;
	update pgqueue.task_live t
	set cancel_requested_at = coalesce(t.cancel_requested_at, v_now)
	where t.namespace = v_namespace and t.id = cancel.task_id and t.status in ('READY', 'RUNNING')
	returning t.status into v_status;
	if not found then
		perform pgqueue._raise_invalid_state(v_namespace, 'cancel', cancel.task_id, 'READY or RUNNING');
	end if;
	if v_requested_at is null or v_status = 'READY' or cancel.force then
		perform pgqueue._audit(v_namespace, 'cancel', jsonb_build_object('force', cancel.force), array[cancel.task_id]);
	end if;
	if v_status = 'RUNNING' and cancel.force is not true then
		return v_status;
	end if;
	perform pgqueue._notify(v_namespace, q)
	from pgqueue._end_tasks(v_namespace, array[cancel.task_id], '{DISCARDED}', v_now) e, pgqueue._on_ended(v_namespace, e.ended) q;
	return 'DISCARDED'::pgqueue.task_status;
end
$$;
comment on function pgqueue.cancel is
'Cancels a task and returns its status. A READY task becomes DISCARDED immediately. For a RUNNING task, the worker sees the request at its next heartbeat, and the task becomes DISCARDED without a retry, or SUCCESSFUL if it completes first. Its active key is free at once, and a new task with that key starts when this one has ended.
force: discard a RUNNING task immediately too; default false. Its resource keys are released, and a new task with its active key can start, although the handler may still be running. That handler can no longer pass guard or write an outcome.
Errors: PQ008 unknown task, PQ009 the task has finished, or force waited 2 seconds for a transaction that has locked it.';
