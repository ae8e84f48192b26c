-- Reports open transactions, prepared transactions and standbys that have kept vacuum from removing dead rows for at least ten minutes. A
-- standby can do so if it uses hot_standby_feedback, with or without a replication slot. If the start time of a snapshot is unknown, the
-- snapshot is reported once it is a million transactions old.
create or replace function pgqueue._diagnose_snapshots(p_now timestamptz)
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
with holder as (
	select case
			when a.datid is null then format('A standby (session %s, user %s)', a.pid, coalesce(a.usename, 'unknown'))
			else format('Session %s (%s)', a.pid,
				concat_ws(', ', 'user ' || a.usename, 'application ' || nullif(a.application_name, ''), a.state))
		end as name,
		a.xact_start as since, greatest(age(a.backend_xid), age(a.backend_xmin)) as transactions,
		case
			when a.datid is null then 'End the long query on the standby, or set `hot_standby_feedback = off` there.'
			else format(
				'Wait for it, or terminate it: `select pg_terminate_backend(%s)`. '
				'Set `idle_in_transaction_session_timeout` to end abandoned transactions automatically.', a.pid)
		end as remedy
	from pg_stat_activity a
	where a.pid <> pg_backend_pid() and (a.datid is null and a.backend_type = 'walsender' or a.datname = current_database())
		and a.pid not in (select v.pid from pg_stat_progress_vacuum v) and a.backend_type is distinct from 'autovacuum worker'
	union all
	select format('Prepared transaction %L of %s', p.gid, p.owner), p.prepared, age(p.transaction),
		format('Finish it: `rollback prepared %L`, or `commit prepared %1$L`.', p.gid)
	from pg_prepared_xacts p
	where p.database = current_database()
	union all
	select format('Replication slot %s, %s,', s.slot_name, case when s.active then 'in use' else 'not in use' end), null, age(s.xmin),
		case
			when s.active then 'End the long query on its standby, or set `hot_standby_feedback = off` there.'
			else format('If its standby has been removed: `select pg_drop_replication_slot(%L)`.', s.slot_name)
		end
	from pg_replication_slots s
)
select 'old_snapshots', 'WARNING'::pgqueue.severity, null::text,
	format('%s holds a snapshot that is %s old. Vacuum cannot remove newer dead rows, so the tables grow, and archiving and pruning wait.',
		h.name, coalesce(pgqueue._format_duration(p_now - h.since), h.transactions || ' transactions')),
	h.remedy
from holder h
where h.transactions is not null and (h.since <= p_now - interval '10 minutes' or h.since is null and h.transactions >= 1000000)
order by h.since, h.transactions desc
$$;
