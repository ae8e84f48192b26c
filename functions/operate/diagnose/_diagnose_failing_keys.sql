-- Reports task types that have a repeatedly failing active key with on_duplicate => 'LATEST' (see docs/guide/uniqueness.md). The key's
-- tasks must have failed at least five times in a row, and the last backoff must not have ended more than an hour ago. The function samples
-- the 1,000 rows of the table attempt that belong to the newest tasks.
--
-- Other checks miss this case. With LATEST, each new enqueue either gives the failing task more attempts or creates a new task that
-- replaces it, so it is possible that no task ever becomes FAILED. The backoff also makes the failures too infrequent to reach the
-- threshold of _diagnose_failures.
create or replace function pgqueue._diagnose_failing_keys(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language sql
stable
as $$
select distinct on (t.name) 'failures', 'WARNING'::pgqueue.severity, p_namespace,
	format('Tasks of type %s with one active key have failed %s times in a row. Last error: %s', t.name, t.failures,
		regexp_replace(e.error, '^(.{200}).+', E'\\1...')),
	format('`%s` shows the failure. Fix the cause. To end the backoff early, pass the ID of the key''s pending task to `pgqueue run-now`.',
		c.showing ->> 'statement'),
	jsonb_build_array(c.showing)
from (
	select distinct s.task_id
	from (select o.task_id from pgqueue.attempt o where o.namespace = p_namespace order by o.task_id desc limit 1000) s
) a
cross join lateral (
	select o.id, o.name, o.attempt + coalesce(o.earlier_failures, 0) as failures
	from pgqueue.task o
	where o.namespace = p_namespace and o.id = a.task_id and o.lock_key is not null and o.status <> 'SUCCESSFUL'
		and num_nonnulls(o.earlier_failures, o.generation) > 0 and o.backoff_until >= p_now - interval '1 hour'
	limit 1
) t
cross join lateral (
	select o.error from pgqueue.attempt o where o.namespace = p_namespace and o.task_id = t.id order by o.lease_number desc limit 1
) e
cross join lateral pgqueue._action(p_namespace, 'show', jsonb_build_object('task_id', t.id)) c (showing)
where t.failures >= 5
order by t.name, t.failures desc, t.id desc
$$;
