-- Sets the deadlines of a suspended task's sleeps and waits to p_due, the task's new due time. If an awaited signal or child outcome has
-- already ended one of the waits (see "decided" in _open_waits), the function also clears task.suspended_in, because the task is no longer
-- suspended. The caller must have locked and rescheduled the task.
-- p_only_sleeps: if true, waits for signals and children keep their deadlines.
create or replace function pgqueue._move_deadline(p_namespace text, p_task_id uuid, p_due timestamptz, p_only_sleeps boolean default false)
returns void
language plpgsql
volatile
as $$
declare
	v_names text[];
	v_decided boolean;
begin
	select array_agg(w.step) filter (where w.kind = 'SLEEP' or not p_only_sleeps), bool_or(w.decided) into v_names, v_decided
	from pgqueue._open_waits(p_namespace, p_task_id) w;
	if v_decided then -- a wait is over, so the task is no longer suspended and only waits for its new due time
		update pgqueue.task_live t set suspended_in = null where t.namespace = p_namespace and t.id = p_task_id;
	end if;
	update pgqueue.step s set deadline = p_due where s.namespace = p_namespace and s.task_id = p_task_id and s.name = any (v_names);
end
$$;
