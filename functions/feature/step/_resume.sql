-- Sets the due time of a suspended task to the time at which its handler can continue. If a signal or child outcome has ended one of the
-- task's waits (see "decided" in _open_waits), the task becomes due now. Otherwise it becomes due at the earliest deadline of its waits.
-- The function never postpones the task. Returns the queues to notify. The caller must have locked the task.
create or replace function pgqueue._resume(p_namespace text, p_task_id uuid, p_now timestamptz)
returns setof text
language plpgsql
volatile
as $$
declare
	v_due timestamptz;
	v_queue text;
begin
	-- A wait can still be open after its deadline, because _time_out cannot record the timeout while a sender's transaction is uncommitted.
	-- Make the task due in one second in that case, so that it is not claimed and snoozed in a busy loop.
	select min(case when w.decided then p_now when w.deadline > p_now then w.deadline else p_now + interval '1 second' end) into v_due
	from pgqueue._open_waits(p_namespace, p_task_id) w;
	if v_due is null then
		return;
	end if;
	update pgqueue.task_live t
	set run_after = least(t.run_after, v_due), requeued_at = p_now
	where t.namespace = p_namespace and t.id = p_task_id
	returning t.queue into v_queue;
	return query select q from pgqueue._queues_to_notify(p_namespace, v_queue, p_now, v_due) q;
end
$$;
