-- Reports each task type that has stuck handlers, which are handlers that keep running after their timeout or cancellation. The report
-- names the task that has been stuck longest. If p_thorough is true, all running tasks are checked. Otherwise only a sample and the tasks
-- that workers have passed to report_stuck are checked (see _stuck_handlers).
create or replace function pgqueue._diagnose_handlers(p_namespace text, p_now timestamptz, p_thorough boolean)
returns setof pgqueue.finding
language sql
stable
as $$
select distinct on (s.task_name) 'stuck_handlers', 'WARNING'::pgqueue.severity, p_namespace,
	format('Task %s of type %s is still running on worker %s, %s after its %s.', s.task_id, s.task_name, s.worker,
		pgqueue._format_duration(p_now - s.since), s.cause)
		|| coalesce(' Stuck handlers of this type: ' || nullif(count(*) over (partition by s.task_name), 1) || '.', ''),
	format('Check the worker''s log for the stack. Restart the worker, or discard the task and free its keys while the handler keeps '
		'running: `%s`.', a.cancel ->> 'statement'),
	jsonb_build_array(a.cancel)
from pgqueue._stuck_handlers(p_namespace, p_now, p_thorough) s
cross join lateral pgqueue._action(p_namespace, 'cancel', jsonb_build_object('task_id', s.task_id, 'options', array['force'])) a (cancel)
order by s.task_name, s.since, s.task_id
$$;
