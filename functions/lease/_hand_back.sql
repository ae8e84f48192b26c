-- Makes running tasks that the caller has locked READY again, without using up an attempt. _end_tasks discards a task instead if it was
-- cancelled, has expired or has a LATEST follower. statuses: the tasks' new statuses. woken: the queues to notify.
create or replace function pgqueue._hand_back(
	p_namespace text, p_task_ids uuid[], p_now timestamptz, out statuses pgqueue.task_status[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_end record := pgqueue._end_tasks(p_namespace, p_task_ids, array_fill('READY'::pgqueue.task_status, array[cardinality(p_task_ids)]),
		p_now, p_refund => true, p_fence => true);
begin
	statuses := v_end.statuses;
	woken := array(select q from pgqueue._on_ended(p_namespace, v_end.ended) q);
end
$$;
