create or replace function pgqueue.reschedule(
	task_id uuid,
	run_after timestamptz default null,
	delay interval default null,
	priority integer default null,
	namespace text default null)
returns timestamptz
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('reschedule', reschedule.namespace);
	v_now timestamptz := pgqueue._now();
	v_refusal pgqueue.receipt := pgqueue._argument_error(v_namespace, pgqueue._new_request('reschedule',
		p_priority => reschedule.priority, p_run_after => reschedule.run_after, p_delay => reschedule.delay));
	v_due timestamptz;
	v_waits_for text;
	v_queue text;
	v_suspended boolean;
begin
	if v_refusal.error_code is not null then
		perform pgqueue._raise(v_refusal);
	end if;
	update pgqueue.task_live t
	set run_after = coalesce(reschedule.run_after, pgqueue._later(v_now, reschedule.delay), t.run_after), priority = coalesce(reschedule.priority, t.priority),
		lane = pgqueue._lane(t.fairness_key, false), requeued_at = v_now
	where t.namespace = v_namespace and t.id = reschedule.task_id and t.status = 'READY'
	returning t.run_after, t.waits_for, t.queue, t.suspended_in = t.lease_number into v_due, v_waits_for, v_queue, v_suspended;
	if not found then
		perform pgqueue._invalid_state(v_namespace, 'reschedule', reschedule.task_id, 'READY');
	elsif pgqueue._is_wait(v_waits_for, 'key') then
		perform pgqueue._set_waits(v_namespace, reschedule.task_id, null);
	end if;
	if v_suspended and num_nonnulls(reschedule.run_after, reschedule.delay) > 0 then
		perform pgqueue._move_deadline(v_namespace, reschedule.task_id, v_due);
	end if;
	perform pgqueue._notify(v_namespace, q) from pgqueue._listened(v_namespace, v_queue, v_now, v_due) q; -- idle workers reset their timers
	return v_due;
end
$$;
comment on function pgqueue.reschedule is
'Changes a READY task''s due time or priority, and returns the due time. Pass run_after or delay (from now), not both. Null keeps the current value. If the task sleeps or waits for a signal or children, the new time becomes the end of the sleep or the deadline. Repeating the original request with its window key still returns this task.
Errors: PQ008 unknown task, PQ009 the task is not READY, 22023 bad argument.';
