-- Reports two signs of approaching transaction ID wraparound:
-- - Any database whose oldest unfrozen transaction ID is at least 1.5 billion transactions old.
-- - Tables of this database that are near autovacuum_freeze_max_age, the age at which the server forces a vacuum. A large table is reported
--   at 80% of it, so that it can be vacuumed at a quiet time. Others are reported at 150%, which shows that the forced vacuum is failing.
--   Whatever the setting, this warning comes before the critical finding.
--
-- With default settings, any vacuum freezes a table whose age exceeds 75% of that limit (vacuum_freeze_table_age). A table that reaches 80%
-- has therefore not been vacuumed since it passed 75%. Shared catalogs are left out of the second check, because they are small and only a
-- superuser can vacuum them.
create or replace function pgqueue._diagnose_wraparound()
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
select 'wraparound', 'CRITICAL'::pgqueue.severity, null::text,
	format('Database %s has rows that are %s transactions old. At about 2.1 billion, the server rejects all writes.',
		d.datname, age(d.datfrozenxid)),
	'End old transactions and drop unused replication slots. Then, as a superuser in that database, run `vacuum (freeze)`.'
from pg_database d
where age(d.datfrozenxid) >= 1500000000
union all
select 'wraparound', 'WARNING', null,
	format('A table of this database is %s transactions old. At %s (autovacuum_freeze_max_age), the server forces a vacuum '
		'that does not yield to lock requests. That concerns %s %s of about %s in total, the largest being %s.',
		max(age(c.relfrozenxid)), s.max_age, count(*), case count(*) when 1 then 'table' else 'tables' end,
		pg_size_pretty(sum(c.relpages) * current_setting('block_size')::bigint),
		(array_agg(c.oid::regclass::text order by c.relpages desc, c.oid))[1]),
	case when max(age(c.relfrozenxid)) >= s.max_age * 1.5
		then 'The forced vacuum is overdue: end old transactions, and look for errors of autovacuum in the server log. ' else '' end
	|| 'At a quiet time, run `vacuum (freeze)` as the owner of the database. '
	'If this recurs too often, raise autovacuum_freeze_max_age.'
from pg_class c
cross join (select current_setting('autovacuum_freeze_max_age')::bigint) s (max_age)
where c.relkind in ('r', 'm', 't') and c.relpersistence <> 't' and not c.relisshared and c.relfrozenxid <> '0'
	and age(c.relfrozenxid) >= least(1200000000, s.max_age
		* case when c.relpages * current_setting('block_size')::bigint >= pg_size_bytes('10 GB') then 0.8 else 1.5 end)
group by s.max_age
$$;
