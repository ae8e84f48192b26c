-- Reports tasks that cannot start without intervention, up to three for each of these causes:
-- - The task is in a dependency cycle.
-- - The task still waits for other tasks, although they have ended.
-- - The task still waits for a resource key, although the key has free capacity.
-- The function reads at most 10,000 tasks for each kind of dependency (see _dependent_tasks), and at most 1,000 resource keys.
create or replace function pgqueue._diagnose_stuck(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	-- Whether, in about the last minute, another session has run the wake_step job in place of a stalled session. Such a substitute uses a
	-- row of pgqueue.chore named "wake 2", "wake 3" or "wake 4" (see _lock_job).
	v_substituted constant boolean := exists (
		select from pgqueue.chore c where c.namespace = p_namespace and c.name like 'wake %' and c.due_at > p_now - interval '1 minute');
begin
	return query
	select 'stuck_tasks', f.severity::pgqueue.severity, p_namespace, format('Task %s cannot start: %s.', f.task_id, f.details),
		coalesce(f.remedy,
			format('`select pgqueue.discard(%1$L, %2$L), pgqueue.retry(%1$L, %2$L)` evaluates it again. Please report this as a bug.',
				f.task_id, p_namespace)),
		jsonb_build_array(coalesce(f.action, pgqueue._action(p_namespace, 'show', jsonb_build_object('task_id', f.task_id))))
	from (
		(select 'CRITICAL', c.task_id, c.details,
			format('Break the cycle by discarding one task: `%s`.', a.discard ->> 'statement'), a.discard
		from pgqueue._wait_cycles(p_namespace, 10000) c
		cross join lateral pgqueue._action(p_namespace, 'discard', jsonb_build_object('task_id', c.task_id)) a (discard)
		limit 3)
		union all
		(select 'CRITICAL', s.task_id, s.details || case when not s.overdue then ', but it was not released'
				when v_substituted then ', but a stalled maintenance session has not released it'
				else ', but maintenance is not running' end,
			case when s.overdue and v_substituted
				then 'Commit or terminate the open transaction that called wake_step or maintain; see pg_stat_activity.'
				when s.overdue then
					format('`select pgqueue.wake_step(%L)`. Workers call it automatically; without them, schedule it or maintain.',
					p_namespace) end,
			null
		from pgqueue._stuck_tasks(p_namespace, p_now, 10000) s
		limit 3)
		union all
		(select 'CRITICAL', o.task_id, format('it waits for resource key %s, which has been free since %s', o.key, o.free_since),
			null, null
		from pgqueue._missed_wakeups(p_namespace, p_now, 1000) o
		limit 3)
	) f (severity, task_id, details, remedy, action);
end
$$;
