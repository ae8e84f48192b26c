-- Reports server-wide problems: a standby, a read-only database, an incomplete restore, a filling notification queue, and missing access
-- to session statistics.
create or replace function pgqueue._diagnose_server()
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
with tables as materialized (select t.id, t.is_partition from pgqueue._queue_tables() t)
select 'server', 'WARNING'::pgqueue.severity, null::text,
	'This server is a standby: its data may be stale, and its statistics differ from the primary''s.', 'Run the checks on the primary.'
where pg_is_in_recovery()
union all
-- A role may be read-only on purpose, and so may a database in which the queue's roles are not.
select 'server', case when r.read_only then 'CRITICAL' else 'UNKNOWN' end::pgqueue.severity, null,
	case when r.read_only then 'The database is read-only, because default_transaction_read_only is on: no task can be enqueued or run.'
		else 'This session has its own default_transaction_read_only, which hides whether the server is read-only.' end,
	case when r.read_only then format(
		'Providers turn it on when the disk is nearly full, so check that first. Turn it off in the provider''s console or the '
		'server''s configuration. If it is set for the database: `set default_transaction_read_only = off`, then '
		'`alter database %I reset default_transaction_read_only`, and restart the clients.', current_database())
		else 'Run the checks without that setting, in the role and in the connection. They write nothing.' end
from (
	select bool_or(d.setting::boolean) filter (where d.role_name is null) as read_only
	from pgqueue._session_defaults('default_transaction_read_only') d
	having bool_and(d.setting::boolean is not false) filter (where d.role_name is not null) is not false
) r
where r.read_only is not false and not pg_is_in_recovery()
union all
select 'server', 'CRITICAL', null,
	format('Tables such as %s have no primary key, as after a restore that stopped before the indexes.', min(t.id::text)),
	'Stop the clients and finish the restore, for example with pg_restore --section=post-data. '
	'If that reports duplicate keys, restore into an empty database.'
from tables t
where not exists (select from pg_index i where i.indrelid = t.id and i.indisprimary)
having count(*) > 0
union all
select 'server', 'CRITICAL', null,
	format('Table %s is not attached to pgqueue.task, as after a restore with errors, so many calls miss its tasks.', t.id),
	format('`alter table pgqueue.task attach partition %s %s`', t.id, p.bounds)
from tables t
join (values ('pgqueue.task_live', 'for values from (minvalue) to (maxvalue)'), ('pgqueue.task_history', 'default')) p (name, bounds)
	on to_regclass(p.name) = t.id
where not t.is_partition
union all
select 'notify_queue', case when u.used < 0.5 then 'WARNING' else 'CRITICAL' end::pgqueue.severity, null,
	format('The server''s notification queue is %s%% full. When it is full, every commit that notifies fails.',
		round((u.used * 100)::numeric, 1)),
	'Terminate the listening session that has a long-running transaction. '
	'Find it with `select pid, datname, xact_start, query from pg_stat_activity order by xact_start`.'
from (select pg_notification_queue_usage() as used) u
where u.used >= 0.01
union all
select 'statistics', 'UNKNOWN', null,
	format('Role %s, which owns the functions, cannot see other roles'' sessions, so transaction age is known only as a transaction count, '
		'not as a duration.', current_user),
	format('`grant pg_monitor to %I`', current_user)
where not pg_has_role(current_user, 'pg_read_all_stats', 'usage')
$$;
