-- Reports the three oldest groups that have been open (not sealed by seal_group) for at least a day. It reads only the oldest 10,000 tasks
-- that wait for a group.
create or replace function pgqueue._diagnose_groups(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language sql
stable
parallel safe
as $$
select 'groups', 'WARNING'::pgqueue.severity, p_namespace,
	format('Task %s of type %s has waited for %s: its group is open, and it cannot start until the group is sealed.',
		g.id, g.name, pgqueue._format_duration(p_now - g.created_at)),
	format('If the group is complete or approved, run `select pgqueue.seal_group(%L, namespace => %L)`. If the task is no longer needed, '
		'run `%s`.', g.id, p_namespace, a.discard ->> 'statement'),
	jsonb_build_array(a.discard)
from (
	select o.id, o.name, o.created_at from pgqueue._dependent_tasks(p_namespace, 10000) o
	where pgqueue._group_wait(o.id, 'open') = any (o.waits) and o.created_at <= p_now - interval '1 day'
	order by o.id
	limit 3
) g
cross join lateral pgqueue._action(p_namespace, 'discard', jsonb_build_object('task_id', g.id)) a (discard)
order by g.id
$$;
