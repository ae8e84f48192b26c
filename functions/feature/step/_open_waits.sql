-- Returns what a suspended task is waiting for, with one row for each sleep, wait for a signal or wait for child tasks. Among the columns:
--   - step: the name of the waiting step in pgqueue.step.
--   - name: a name for display. It equals step, except that for await_any_signal it lists the awaited signals, as in "a or b".
--   - decided: true if pgqueue.signal has a row for an awaited signal (it was sent or has timed out), or if _children_ready reports that
--     the wait for child tasks is over.
create or replace function pgqueue._open_waits(p_namespace text, p_task_id uuid)
returns table (kind pgqueue.step_kind, name text, deadline timestamptz, decided boolean, step text)
language plpgsql
stable
as $$
declare
	v_group_id uuid;
	v_until pgqueue.child_condition;
begin
	for kind, name, deadline, decided, step, v_group_id, v_until in
		select s.kind, coalesce(array_to_string(s.signals, ' or '), s.name)::text, s.deadline, s.kind = 'SIGNAL' and (
			select true from pgqueue.signal g
			where g.namespace = p_namespace and g.task_id = p_task_id and g.generation = {{ template "signal generation" "t" }}
				and g.name = any (coalesce(s.signals, array[s.name]))
			limit 1) is not null, s.name::text, s.group_id, s.until
		from pgqueue.task_live t
		join pgqueue.step s on s.namespace = p_namespace and s.task_id = p_task_id and s.lease_number = t.lease_number
			and s.state = 'WAITING'
		where t.namespace = p_namespace and t.id = p_task_id and t.status = 'READY' and t.suspended_in = t.lease_number
		order by s.number
	loop
		if v_until is not null then
			decided := pgqueue._children_ready(p_namespace, v_group_id, v_until);
		end if;
		return next;
	end loop;
end
$$;
