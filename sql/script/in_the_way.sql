{{- /*
Describes the three oldest transactions that hold locks on the queue's tables, with the command that ends each. Null if there are none.
The sleep excludes transactions that were only queued behind this session's lock request, which finish soon after it times out.
*/ -}}
{{- define "in the way" -}}
{{ template "describe transactions" }}
from (
	select array_agg(k.virtualtransaction) as transactions, pg_sleep(0.2)
	from pg_locks k
	where k.granted and k.pid is distinct from pg_backend_pid()
		and k.database = (select d.oid from pg_database d where d.datname = current_database())
		and k.relation in (select c.oid from pg_class c where c.relnamespace = 'pgqueue'::regnamespace)
) before
{{ template "join transactions" }}
{{- end }}

{{- /* The select list and the joins that describe the oldest three of the virtual transaction IDs in before.transactions. */ -}}
{{- define "describe transactions" -}}
select array_to_string((array_agg(case
		when l.pid is null then format('prepared transaction %L of user %s, since %s; to end it: rollback prepared %1$L',
			p.gid, p.owner, date_trunc('second', p.prepared))
		else format('process %s (%s); to end it: select pg_terminate_backend(%1$s)', l.pid, concat_ws(', ', 'user ' || a.usename,
			'application ' || nullif(a.application_name, ''), a.state, 'since ' || date_trunc('second', a.xact_start),
			'"' || left(regexp_replace(a.query, E'\\s+', ' ', 'g'), 80) || '"'))
	end order by a.xact_start))[:3], '; ')
{{- end }}

{{- define "join transactions" -}}
cross join lateral (
	select k.pid, array_agg(k.transactionid) as ids
	from pg_locks k
	where k.virtualtransaction = any (before.transactions)
	group by k.pid, k.virtualtransaction
) l
left join pg_stat_activity a on a.pid = l.pid
left join pg_prepared_xacts p on l.pid is null and p.transaction = any (l.ids)
{{- end }}

{{- /* The exception handler for a block that takes locks. It reports the blocking transactions. */ -}}
{{- define "give way" -}}
exception when lock_not_available then
	perform pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
	raise exception using errcode = 'lock_not_available',
		message = 'the queue is in use' || coalesce(': ' || ({{ template "in the way" }}), ''),
		hint = 'Nothing was changed. Run this again when that has ended.';
{{- end }}

{{- /* Describes the session that holds the migration lock. Null if there is none. */ -}}
{{- define "lock holder" -}}
select min(format('process %s (%s); if it is not migrating, end it: select pg_terminate_backend(%1$s)', l.pid,
	concat_ws(', ', 'user ' || a.usename, 'application ' || nullif(a.application_name, ''), a.state)))
from pg_locks l
join pg_stat_activity a on a.pid = l.pid and a.datname = current_database()
where l.locktype = 'advisory' and l.granted and l.objsubid = 1 and (l.classid::bigint << 32 | l.objid::bigint) = hashtextextended('pgqueue.migrate', 0)
{{- end }}

{{- /*
An index build waits without a lock timeout for writers, and for every older snapshot in the database. This runs first, and names those
transactions that are still open after a second.
*/ -}}
{{- define "announce wait" }}
do $$
declare
	v_until constant timestamptz := clock_timestamp()
		+ least(interval '1 second', nullif(current_setting('statement_timeout'), '0')::interval / 2);
	v_open constant text[] := array(
		select distinct l.virtualtransaction
		from pg_locks l
		left join pg_stat_activity a on a.pid = l.pid
		where l.pid is distinct from pg_backend_pid() and not exists (select from pg_stat_progress_vacuum v where v.pid = l.pid)
			and (a.datname = current_database() and a.usesysid is not null and a.backend_xmin is not null
				or l.mode = 'RowExclusiveLock' and l.database = (select d.oid from pg_database d where d.datname = current_database())
					and l.relation in (select c.oid from pg_class c where c.relnamespace = 'pgqueue'::regnamespace)));
begin
	while clock_timestamp() < v_until and exists (select from pg_locks l where l.virtualtransaction = any (v_open)) loop
		perform pg_sleep(0.02);
	end loop;
	perform set_config('pgqueue.upgrade_notes', 'the queue can be used, but an index build waits for older transactions: ' || s.names, true)
	from (
{{ template "describe transactions" }}
from (select v_open as transactions) before
{{ template "join transactions" }}
	) s (names)
	where s.names is not null;
end
$$;
{{ end }}
