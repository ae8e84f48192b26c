-- Replaces the wait reasons (see _is_wait) of a READY task with p_waits, and returns the queues to notify. The caller has locked the task's
-- row.
create or replace function pgqueue._set_waits(p_namespace text, p_task_id uuid, p_waits text[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_waits text[] := pgqueue._ordered_waits('READY', p_waits);
	v_first text := v_waits[1];
	v_rest text[] := nullif(v_waits[2:], '{}');
	v_claimable boolean := pgqueue._claimable('READY', v_first);
	v_queue text;
	v_run_after timestamptz;
begin
	update pgqueue.task_live t
	set claimable = v_claimable, waits_for = v_first, also_waits_for = v_rest, requeued_at = v_now
	where t.namespace = p_namespace and t.id = p_task_id
	returning t.queue, t.run_after into v_queue, v_run_after;
	return array(select q from pgqueue._queues_to_notify(p_namespace, v_queue, v_now, v_run_after) q where v_claimable);
end
$$;
