-- Reports the three most overdue schedules of a namespace, if they are more than a minute late. One that is catching up waits
-- for its own tasks, so it is late only if run_schedules is. One that is being rejected is late since its first rejected tick.
create or replace function pgqueue._diagnose_schedules(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language sql
stable
parallel safe
as $$
select 'schedules', 'WARNING'::pgqueue.severity, p_namespace,
	format('Schedule %s has been due for %s: ', to_jsonb(s.name::text), pgqueue._format_duration(p_now - d.since))
		|| coalesce('its task cannot be enqueued (' || s.error || ').', 'run_schedules is not being called.'),
	case when s.error is null
		then format(
			'`select pgqueue.run_schedules(namespace => %L)`. Workers call it automatically. Without them, call it every second.',
			p_namespace)
		else format('Declare it with another task, or end it: `%s`.', a.ending ->> 'statement')
	end,
	case when s.error is not null then jsonb_build_array(a.ending) end
from pgqueue.schedule s
cross join lateral (select least(s.next_at, s.failing_since) as since) d
cross join lateral pgqueue._action(p_namespace, 'end_schedule', jsonb_build_object('schedule', s.name)) a (ending)
where s.namespace = p_namespace and s.due_at is not null and d.since < p_now - interval '1 minute'
	and (s.missed_until is null or s.error is not null or s.due_at < p_now - interval '1 minute')
order by d.since, s.name
limit 3
$$;
