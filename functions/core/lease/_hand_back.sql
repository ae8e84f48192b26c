-- Makes running tasks READY again, without using up an attempt. The caller has locked the tasks. _end_tasks discards a task instead if it
-- was cancelled, has expired or has been superseded by a newer task with the same active key (see _supersede).
-- Returns the tasks' new statuses. p_unstarted: true if the worker has said that it did not start their handlers.
create or replace function pgqueue._hand_back(p_namespace text, p_task_ids uuid[], p_now timestamptz, p_unstarted boolean default false)
returns pgqueue.task_status[]
language plpgsql
volatile
as $$
declare
	v_end record := pgqueue._end_tasks(p_namespace, p_task_ids, array_fill('READY'::pgqueue.task_status, array[cardinality(p_task_ids)]),
		p_now, p_refund => true, p_fence => true, p_unstarted => p_unstarted);
begin
	perform pgqueue._notify(p_namespace, q) from pgqueue._on_ended(p_namespace, v_end.ended) q;
	return v_end.statuses;
end
$$;
