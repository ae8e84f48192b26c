-- Returns the process that holds this database's migration lock (see sql/lock.go), or null if no migration is running.
create or replace function pgqueue._migrator_pid()
returns integer
language sql
stable
as $$
select min(l.pid)
from pg_locks l
join pg_database d on d.oid = l.database and d.datname = current_database()
where l.locktype = 'advisory' and l.granted and l.objsubid = 1
	and (l.classid::bigint << 32 | l.objid::bigint) = hashtextextended('pgqueue.migrate', 0)
$$;
