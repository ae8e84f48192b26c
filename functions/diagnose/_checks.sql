-- What diagnose looks at, in the order of its answer, and what it says where it finds nothing. scope: DATABASE for what concerns all
-- namespaces, NAMESPACE for the tasks of one, THOROUGH for what reads every task.
create or replace function pgqueue._checks(p_namespace text, out name text, out scope text, out fine text)
returns setof record
language sql
stable
parallel safe
as $$
values
	('waiting_tasks', 'NAMESPACE', 'For every due task there is a worker that can take it.'),
	('paused_queues', 'NAMESPACE', 'No task waits in a paused queue.'),
	('resource_keys', 'NAMESPACE', 'No resource key keeps back tasks for long.'),
	('schedules', 'NAMESPACE', 'No schedule is late.'),
	('groups', 'NAMESPACE', 'No group has been open for a day.'),
	('stuck_handlers', 'NAMESPACE', 'No handler is known to be stuck.'),
	('stuck_tasks', 'NAMESPACE', 'No task waits for something that cannot happen.'),
	('poison_tasks', 'NAMESPACE', 'No task repeatedly crashes its worker.'),
	('failures', 'NAMESPACE', 'Few tasks have failed in the last hour.'),
	('expired_leases', 'NAMESPACE', 'The tasks of workers that fell silent are taken back.'),
	('retention', 'NAMESPACE', format('Settled tasks are deleted in time: successful ones after %s, others after %s, in namespace %s, unless a queue or a type has a time of its own.',
		(select pgqueue._span(k.length) from pgqueue._retention(p_namespace, 'SUCCESSFUL', '', '') k),
		(select pgqueue._span(k.length) from pgqueue._retention(p_namespace, 'FAILED', '', '') k), p_namespace)),
	('expired_windows', 'NAMESPACE', 'Expired windows are deleted.'),
	('stale_locks', 'NAMESPACE', 'Stale active keys are deleted.'),
	('invariants', 'THOROUGH', 'No row breaks a rule.'),
	('old_snapshots', 'DATABASE', 'No old transaction keeps vacuum from removing dead rows.'),
	('dead_rows', 'DATABASE', 'Autovacuum keeps up with the dead rows.'),
	('bloat', 'DATABASE', 'No table or index is much larger than its rows need.'),
	('notify_queue', 'DATABASE', 'The server''s queue of notifications is all but empty.'),
	('settings', 'DATABASE', 'Autovacuum and statistics are on.'),
	('privileges', 'DATABASE', 'All rights were given by grant_*.'),
	('statistics', 'DATABASE', 'The sessions of all roles can be looked at.'),
	('server', 'DATABASE', format('Schema version %s on PostgreSQL %s, not a standby.', (select m.version from pgqueue.schema_migration m),
		split_part(current_setting('server_version'), ' ', 1)))
$$;
