-- Reports up to three tasks that probably crash their worker. A task that was running when its worker crashed becomes a "suspect" (see
-- _reap_tasks). A suspect is reported if all of these hold:
-- - It was running during a second or later crash, within the last day, and no other suspect was running on that worker.
-- - It is READY, RUNNING or LOST.
-- - Its crash_limit is 1, which means that it may not run together with other suspects. Reporting an outcome clears crash_limit, so this
--   also shows that no worker has reported an outcome for the task since the crash.
--
-- Only the newest 1,000 leases are read.
create or replace function pgqueue._diagnose_crashes(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language sql
stable
parallel safe
as $$
select 'poison_tasks', 'WARNING'::pgqueue.severity, p_namespace,
	format('Task %s of type %s probably crashes its worker: %s of its attempts ended with the worker''s death. It is %s.', c.id, t.name,
		(select count(*) from pgqueue.attempt a where a.namespace = p_namespace and a.task_id = c.id and a.outcome = 'LOST'), t.status),
	format('Check its payload and the worker''s memory limit. To stop it: `%s`. If its payload is wrong, correct it with edit_task.',
		s.stop ->> 'statement'),
	jsonb_build_array(s.stop, pgqueue._action(p_namespace, 'edit', jsonb_build_object('task_id', c.id)))
from (
	select distinct l.suspects[1] as id
	from (select o.suspects, o.lost_at from pgqueue.lease o where o.namespace = p_namespace order by o.id desc limit 1000) l
	where cardinality(l.suspects) = 1 and l.lost_at > p_now - interval '1 day'
) c
cross join lateral (select o.name, o.status, o.crash_limit from pgqueue.task o where o.namespace = p_namespace and o.id = c.id limit 1) t
cross join lateral pgqueue._action(p_namespace, case when t.status = 'LOST' then 'discard' else 'cancel' end,
	jsonb_build_object('task_id', c.id)) s (stop)
where t.crash_limit = 1 and t.status in ('READY', 'RUNNING', 'LOST')
order by c.id
limit 3
$$;
