-- Reports an upgrade that has stopped partway, from the functions that each phase leaves (see sql/README.md). One that is still running is
-- no problem. A standby cannot tell the two apart, nor can an owner from whom the locks are hidden.
create or replace function pgqueue._diagnose_upgrade()
returns setof pgqueue._database_finding
language plpgsql
stable
as $$
declare
	v_migrator integer;
	v_extension constant boolean := exists (select from pg_extension e where e.extname = 'pgqueue');
	v_barrier boolean;
	v_steps text;
	v_retired boolean;
	v_blockers text;
begin
	if pg_is_in_recovery() or not pgqueue._can_read_locks() then
		return;
	end if;
	v_migrator := pgqueue._migrator_pid();
	select bool_or(p.proname = '_upgrade_barrier'), string_agg(substring(p.proname from '^_after_(.*)'), ', ' order by p.proname),
		bool_or(p.proname ~ '^_retired_' and not v_extension
			and not exists (select from pg_depend d where d.refclassid = 'pg_proc'::regclass and d.refobjid = p.oid))
	into v_barrier, v_steps, v_retired
	from pg_proc p
	where p.pronamespace = 'pgqueue'::regnamespace and p.proname ~ '^_(upgrade_barrier$|after_|retired_)'
		and not pgqueue._catalog_row_changed(p.xmax);
	if v_migrator is not null then
		v_blockers := nullif(array_to_string(pg_blocking_pids(v_migrator), ', '), '');
		return next row('upgrade', 'OK', null, concat('Process ', v_migrator, ' is migrating the schema.',
			' It waits for process ' || v_blockers || '.', ' Remaining steps: ' || v_steps || '.'), null)::pgqueue._database_finding;
		return;
	end if;
	return query
	select 'upgrade', 'WARNING'::pgqueue.severity, null::text, f.description, f.remedy
	from (values
		(v_barrier, 'An upgrade was prepared, but has not been applied.', case
			when v_extension then '`alter extension pgqueue update`, then `select pgqueue.renew_grants()`'
			else 'Run `pgqueue migrate`, or the upgrade script, of the newer release.'
		end),
		(v_steps is not null, format('An upgrade has left index builds or data repairs unfinished: %s.', v_steps), '`pgqueue migrate`'),
		(v_retired, 'An upgrade has left old definitions of functions that nothing uses.', '`pgqueue migrate`')
	) f (applies, description, remedy)
	where f.applies;
end
$$;
