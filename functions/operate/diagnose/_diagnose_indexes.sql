-- Reports the invalid indexes that an interrupted CREATE INDEX, REINDEX or DROP INDEX CONCURRENTLY has left. While such a command runs, its
-- indexes are invalid too. It is recognized by its lock on the table, because the progress views hide the tables of other roles' commands.
-- Vacuum and analyze take the same lock, and are told apart by their process. A standby does not see these locks.
create or replace function pgqueue._diagnose_indexes()
returns setof pgqueue._database_finding
language plpgsql
stable
as $$
declare
	v_busy oid[];
begin
	if pg_is_in_recovery() or not pgqueue._can_read_locks() then
		return;
	elsif not exists (select from pg_index i where not i.indisvalid) or pgqueue._migrator_pid() is not null then
		return;
	end if;
	v_busy := array(
		select l.relation
		from pg_locks l
		join pg_database d on d.oid = l.database and d.datname = current_database()
		where l.mode = 'ShareUpdateExclusiveLock' and l.locktype = 'relation'
			and l.pid not in (select v.pid from pg_stat_progress_vacuum v union all select a.pid from pg_stat_progress_analyze a));
	return query
	select 'indexes', 'WARNING'::pgqueue.severity, null::text,
		format('Index %s.%I is invalid: queries cannot use it, but writes may still update it.', c.relnamespace::regnamespace, c.relname),
		case
			when t.oid is not null then format('As a superuser: `drop index concurrently pg_toast.%I`', c.relname)
			when exists (
				select from pg_proc p
				where p.pronamespace = c.relnamespace and p.proname ~ '^_after_'
					and strpos(p.prosrc, format('create index %s on', c.relname)) > 0
			) then '`pgqueue migrate`'
			when c.relname ~ '_cc(new|old)[0-9]*$' then format('`drop index concurrently pgqueue.%I`', c.relname)
			else format('`reindex index concurrently pgqueue.%I`', c.relname)
		end
	from pg_index i
	join pg_class c on c.oid = i.indexrelid
	left join pg_class t on t.reltoastrelid = i.indrelid -- the table, if this is an index of its TOAST table
	where coalesce(t.relnamespace, c.relnamespace) = 'pgqueue'::regnamespace and c.relkind = 'i' and not i.indisvalid
		and not array[i.indrelid, t.oid] && v_busy and not pgqueue._catalog_row_changed(i.xmax)
	order by c.relname;
end
$$;
