-- Lists the checks that the function diagnose runs, in output order. p_namespace is used only in the ok_message of the check 'retention'.
-- scope: what the check examines. DATABASE means the database or server, and NAMESPACE means one namespace's tasks. THOROUGH means every
-- task, so such a check runs only on request.
-- ok_message: what to report if the check finds nothing, or null to leave the check out in that case.
create or replace function pgqueue._checks(p_namespace text, out name text, out scope text, out ok_message text)
returns setof record
language sql
stable
parallel safe
as $$
values
	('workers', 'NAMESPACE', null),
	('waiting_tasks', 'NAMESPACE', 'Every due task has a worker that can run it.'),
	('paused_queues', 'NAMESPACE', 'No tasks are waiting in a paused queue.'),
	('resource_keys', 'NAMESPACE', 'No resource key has blocked tasks for long.'),
	('schedules', 'NAMESPACE', 'No schedule is late.'),
	('declarations', 'NAMESPACE', 'No declarations are known to conflict.'),
	('groups', 'NAMESPACE', 'No group has been open for a day.'),
	('sequences', 'NAMESPACE', 'No sequence is halted.'),
	('stuck_handlers', 'NAMESPACE', 'No handler is known to be stuck.'),
	('stuck_tasks', 'NAMESPACE', 'No task waits for something that cannot happen.'),
	('poison_tasks', 'NAMESPACE', 'No task repeatedly crashes its worker.'),
	('failures', 'NAMESPACE', 'Few tasks have failed in the last hour.'),
	('lost_tasks', 'NAMESPACE', null),
	('expired_leases', 'NAMESPACE', 'No task with an expired lease is overdue for reclaiming.'),
	('retention', 'NAMESPACE',
		format('Finished tasks are pruned on time: successful ones after %s, others after %s, in namespace %s, '
			'unless a queue or type overrides this.',
		(select pgqueue._format_duration(k.length) from pgqueue._retention(p_namespace, 'SUCCESSFUL', '', '') k),
		(select pgqueue._format_duration(k.length) from pgqueue._retention(p_namespace, 'FAILED', '', '') k), p_namespace)),
	('archiving', 'NAMESPACE', 'Finished tasks are archived on time.'),
	('expired_windows', 'NAMESPACE', 'Expired windows are deleted.'),
	('stale_locks', 'NAMESPACE', 'Stale active keys are deleted.'),
	('invariants', 'THOROUGH', 'No invariant is violated.'),
	('old_snapshots', 'DATABASE', 'No old transaction keeps vacuum from removing dead rows.'),
	('dead_rows', 'DATABASE', 'Autovacuum keeps up with the dead rows.'),
	('bloat', 'DATABASE', 'No table or index is bloated.'),
	('wraparound', 'DATABASE', 'No table needs a manual vacuum to prevent wraparound.'),
	('notify_queue', 'DATABASE', 'The server''s notification queue is nearly empty.'),
	('settings', 'DATABASE', 'Autovacuum and statistics are on.'),
	('upgrade', 'DATABASE', null),
	('indexes', 'DATABASE', null),
	('notify_trigger', 'DATABASE', null),
	('privileges', 'DATABASE', 'All privileges come from grant_* functions.'),
	('replication', 'DATABASE', (
		select 'No publication or subscription is known to break the queue.'
			|| case when pgqueue._is_subscriber() then ' This is a subscriber: apply remedies for tasks on the publisher.' else '' end
		where exists (select from pg_publication) or exists (select from pg_subscription_rel))),
	('statistics', 'DATABASE', 'The sessions of all roles are visible.'),
	('server', 'DATABASE', format('Schema version %s on PostgreSQL %s, not a standby.', pgqueue.schema_version(),
		split_part(current_setting('server_version'), ' ', 1)))
$$;
