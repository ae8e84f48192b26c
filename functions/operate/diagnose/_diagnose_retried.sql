-- Reports up to three tasks that were retried, but wait for a member of their group that has not succeeded.
create or replace function pgqueue._diagnose_retried(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_task record;
	v_fix record;
begin
	for v_task in select d.id, d.waits from pgqueue._dependent_tasks(p_namespace, 3) d where pgqueue._is_wait(d.waits[1], 'member') loop
		v_fix := pgqueue._task_remedy(p_namespace, v_task.id, p_now);
		-- retry does not accept a READY task, and discarding it first would release the tasks that wait for it.
		perform from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_task.id and t.sequence_key is null and t.grouped is not true
			and pgqueue._past_expiry(t.expires_at, p_now) is not true;
		if found then
			v_fix.remedy := v_fix.remedy || format(' To run it without its members: '
				'`select pgqueue.discard(%1$L, %2$L), pgqueue.retry(%1$L, %2$L, ignore_members => true)`.', v_task.id, p_namespace);
		end if;
		return next row('stuck_tasks', 'WARNING', p_namespace,
			format('Task %s cannot start: it was retried, but its %s has not succeeded.', v_task.id, v_task.waits[1]),
			v_fix.remedy, v_fix.actions)::pgqueue.finding;
	end loop;
end
$$;
