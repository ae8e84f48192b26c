{{- /*
The barrier keeps old function bodies from running on a new schema. Each public function first takes a shared lock on schema_migration,
which the upgrade locks exclusively. If _upgrade_barrier is gone once it has the lock, it calls its own new version. That test reads
the catalog, so it does not depend on the caller's snapshot.
*/ -}}

{{- /* The public functions and arguments that a release has removed. */ -}}
{{- define "removed" -}}
'{next_due, claim.polling, declare_task.keep_limits, diagnose.retention, prune.after, prune.discarded_retention, prune.lost_retention}'
{{- end }}

{{- /*
Generates the statements that forward a call of function p (a row of pg_proc) to the function named n.name. The call fails if it has a
value for a removed argument.
*/ -}}
{{- define "forward" -}}
array_to_string(array(
				select format('if $%s is not null then raise undefined_function using message = %L; end if; ', i,
					format('pgqueue.%s has no argument %s in this version', n.name, p.proargnames[i]))
				from generate_series(1, p.pronargs) i
				where n.name || '.' || p.proargnames[i] = any ({{ template "removed" }})), '')
			|| format(case
				when p.prokind = 'p' then 'call %s; return;'
				when p.prorettype = 'void'::regtype then 'perform %s; return;'
				when p.proretset then 'return query select %2$s from %1$s forwarded; return;'
				else 'return %s;'
			end,
			format('pgqueue.%I(%s)', n.name, (
				select string_agg(format('%I => $%s', p.proargnames[i], i), ', ' order by i)
				from generate_series(1, p.pronargs) i
				where n.name || '.' || p.proargnames[i] <> all ({{ template "removed" }}))),
			(select coalesce(string_agg(format('forwarded.%I', a.attname), ', ' order by a.attnum), '*')
				from pg_type t join pg_attribute a on a.attrelid = t.typrelid
				where t.oid = p.prorettype and a.attnum > 0 and not a.attisdropped))
{{- end }}

{{- /* Citus needs one connection per node to change both tables and functions in a transaction. */ -}}
{{- define "sequential" }}
	if exists (select from pg_extension e where e.extname = 'citus') then
		perform set_config('citus.multi_shard_modify_mode', 'sequential', true);
	end if;
{{- end }}

{{- /*
A step of maintenance can outlast the upgrade's wait for the barrier, and is repeated immediately while work is left. So these functions
first share an advisory lock, which the upgrade takes before it locks any table. They wait for it, unless their transaction has already
locked one of the tables: the upgrade must wait for that transaction anyway.

run_job returns instead of waiting, or else every worker would find the jobs overdue, and each job would occupy one of its connections.
The jobs schedules and watch have short steps, and continue.
*/ -}}
{{- define "maintenance lock" }}hashtextextended('pgqueue.maintenance', 0){{ end }}

{{- define "hold back maintenance" -}}
case
			when p.proname = 'run_job' then $step$if run_job.job in ('archive', 'prune', 'reap', 'wake') then
		if not pg_try_advisory_xact_lock_shared({{ template "maintenance lock" }}) then
			return row('1 second', '{}', 0, 0, 0)::pgqueue.job_run;
		end if;
	end if;$step$
			when p.proname in ('archive_step', 'drain_step', 'maintain', 'prune', 'prune_step', 'reap_lost', 'release_stale', 'wake_step')
				then $step$if not pg_try_advisory_xact_lock_shared({{ template "maintenance lock" }}) then
		perform pg_advisory_xact_lock_shared({{ template "maintenance lock" }})
		where not exists (
			select from pg_locks l join pg_class c on c.oid = l.relation
			where l.pid = pg_backend_pid() and c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p'));
	end if;$step$
		end
{{- end }}

{{- define "add barrier" }}
do $barrier$
declare
	v_definition text;
begin
	if to_regproc('pgqueue._upgrade_barrier') is not null or to_regproc('pgqueue.schema_version') is null then
		return;
	end if;
{{- template "sequential" }}
	-- Block the pgqueue functions that grant and revoke privileges, which take this same lock. The loop below replaces every public
	-- function, and so updates its pg_proc row. A concurrent GRANT or REVOKE would update the same row, and one of the two updates would
	-- fail.
	lock table pgqueue.role_grant in share row exclusive mode;
	create function pgqueue._upgrade_barrier() returns void language plpgsql as 'begin end';
	revoke all on function pgqueue._upgrade_barrier from public;
	for v_definition in
		select replace(pg_get_functiondef(p.oid), p.prosrc, format($body$%sbegin -- upgrade barrier
	%s
	perform from pgqueue.schema_migration where false;
	if to_regproc('pgqueue._upgrade_barrier') is null then
		%s
	end if; -- upgrade barrier
%s; end -- upgrade barrier
$body$, n.options, {{ template "hold back maintenance" }}, {{ template "forward" }},
			substr(p.prosrc, length(n.options) + 1)))
		from pg_proc p
		cross join lateral (select p.proname, substring(p.prosrc from E'^(?:\\s*#[^\\n]*\\n)*')) n (name, options)
		where p.pronamespace = 'pgqueue'::regnamespace and p.prokind = 'f' and p.proname !~ '^_' and p.prosrc ~ E'\\mend\\s*$'
			and p.proname = any ('{ {{- functionNames -}} }')
	loop
		execute v_definition;
	end loop;
end
$barrier$;
{{ end }}

{{- /*
A migrator removes a barrier that an upgrade to a newer release has abandoned. Scripts hold no lock between adding the barrier and
upgrading, so they reserve it for an hour. Its comment has the deadline. Released migrators rely on that, and on the text that
"remove barrier" matches.
*/ -}}
{{- define "reserve barrier" }}
do $$
begin
	if to_regproc('pgqueue._upgrade_barrier') is not null then
		execute format('comment on function pgqueue._upgrade_barrier is %L', extract(epoch from now() + interval '1 hour'));
	end if;
end
$$;
{{ end }}

{{- define "unreserved barrier" }}
		select from pg_proc p
		where p.pronamespace = to_regnamespace('pgqueue') and p.proname = '_upgrade_barrier' and pg_get_userbyid(p.proowner) = current_user
			and coalesce(substring(obj_description(p.oid, 'pg_proc') from '^[0-9]+')::numeric, 0) < extract(epoch from now())
{{- end }}

{{- /*
Services migrate at every start, and work with a barrier. So this waits for no other migrator, tries once, and reports a failure as a note.
*/ -}}
{{- define "remove abandoned barrier" }}
do $abandoned$
declare
	v_subject constant text := 'the preparation for an upgrade to a newer schema, which was never applied';
begin
	if not exists ({{ template "unreserved barrier" }}) then
		return;
	elsif not pg_try_advisory_xact_lock(hashtextextended('pgqueue.migrate', 0)) then
		return;
	end if;
{{- template "sequential" }}
	lock table pgqueue.role_grant in share row exclusive mode; -- see "add barrier"
	if exists ({{ template "unreserved barrier" }}) then
{{- template "remove barrier" }}
		perform set_config('pgqueue.upgrade_notes', 'undid ' || v_subject, true);
	end if;
exception when others then
	perform set_config('pgqueue.upgrade_notes', format('could not undo %s: %s', v_subject, sqlerrm), true);
end
$abandoned$;
{{ end }}

{{- define "remove barrier" }}
do $$
declare
	v_definition text;
begin
{{- template "sequential" }}
	for v_definition in
		select regexp_replace(pg_get_functiondef(p.oid),
			E'begin -- upgrade barrier.*end if; -- upgrade barrier\\n(.*); end -- upgrade barrier\\n', E'\\1')
		from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and p.prosrc ~ 'begin -- upgrade barrier'
	loop
		execute v_definition;
	end loop;
	drop function if exists pgqueue._upgrade_barrier;
end
$$;
{{ end }}

{{- /*
Waits for open transactions, which can keep using the function definitions that they have cached. The wait is bounded, because a long
transaction may be unrelated to the queue. One that has used the queue holds table locks, which the upgrade waits for.
*/ -}}
{{- define "await transactions" }}
do $$
declare
	v_until constant timestamptz := clock_timestamp() + interval '3 seconds';
	v_open constant text[] := array(
		select l.virtualxid
		from pg_locks l
		join pg_stat_activity a on a.pid = l.pid
		where l.locktype = 'virtualxid' and l.granted and l.pid <> pg_backend_pid() and a.datname = current_database()
			and a.usesysid is not null);
begin
	while clock_timestamp() < v_until and exists (select from pg_locks l where l.virtualxid = any (v_open)) loop
		perform pg_sleep(0.02);
	end loop;
end
$$;
{{ end }}

{{- define "close barrier" }}
do $$
declare
	v_tables constant regclass[] := array(
		select c.oid::regclass
		from pg_class c
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p') and pg_has_role(c.relowner, 'usage')
		order by c.relname <> 'schema_migration', c.relname <> 'task', c.relname);
	v_table regclass;
	v_until timestamptz;
begin
	-- Do not validate function bodies, because that would make the upgrade hold its locks longer. Validation would also reject a function
	-- that uses an enum value added by the upgrade, since PostgreSQL allows a new value to be used only after its transaction has committed.
	set local check_function_bodies = off;
{{- template "sequential" }}
	if to_regproc('pgqueue._upgrade_barrier') is null then
		return;
	end if;
	-- Let the running steps of maintenance end, and keep the next ones from starting. This blocks no other call. It comes before any lock on
	-- a table, because a step's transaction may go on to need one, for example for ANALYZE.
	perform set_config('lock_timeout', '5s', true);
	perform pg_advisory_xact_lock({{ template "maintenance lock" }});
	perform set_config('lock_timeout', '{{ lockTimeout }}', true);
	-- Next take a lock that conflicts with autovacuum but not with reads or writes. The queue keeps running while this statement waits for
	-- the server to cancel any autovacuum on these tables.
	execute format('lock table %s in share update exclusive mode', array_to_string(v_tables, ', '));
	-- Then lock the tables exclusively, with one deadline for all of them. The 750 ms are less than the default deadlock_timeout (1s). In a
	-- deadlock, the upgrade therefore times out before the server would abort the application's transaction.
	v_until := clock_timestamp() + interval '750 milliseconds';
	foreach v_table in array v_tables loop
		perform set_config('lock_timeout', greatest(extract(epoch from v_until - clock_timestamp()) * 1000, 10)::integer::text, true);
		execute format('lock table %s', v_table);
	end loop;
end
$$;
{{ end }}
