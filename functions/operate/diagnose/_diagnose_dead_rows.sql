-- Reports tables whose dead rows number at least 100,000 and at least ten times the autovacuum threshold, and that have not been vacuumed
-- for ten minutes. A burst of tasks can briefly cause that many dead rows. So a table is reported only if one of these also holds:
-- autovacuum is off, all its workers are busy, or the table's last vacuum was more than a day ago.
create or replace function pgqueue._diagnose_dead_rows(p_now timestamptz)
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
with autovacuum as (
	select current_setting('autovacuum') = 'on' as enabled, current_setting('autovacuum_max_workers')::integer as max_workers,
		(select count(*) from pg_stat_activity a where a.backend_type = 'autovacuum worker') as busy
), candidate as (
	select c.relname, pg_stat_get_dead_tuples(c.oid) as dead, coalesce(o.enabled, true) as enabled,
		p_now - greatest(pg_stat_get_last_vacuum_time(c.oid), pg_stat_get_last_autovacuum_time(c.oid)) as vacuumed,
		coalesce(o.threshold, current_setting('autovacuum_vacuum_threshold')::float8)
			+ coalesce(o.factor, current_setting('autovacuum_vacuum_scale_factor')::float8) * greatest(c.reltuples, 0) as threshold
	from pg_class c
	cross join lateral (
		select bool_and(r.option_value::boolean) filter (where r.option_name = 'autovacuum_enabled') as enabled,
			max(r.option_value) filter (where r.option_name = 'autovacuum_vacuum_threshold')::float8 as threshold,
			max(r.option_value) filter (where r.option_name = 'autovacuum_vacuum_scale_factor')::float8 as factor
		from pg_options_to_table(c.reloptions) r
	) o
	where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r'
)
select 'dead_rows', 'WARNING'::pgqueue.severity, null::text,
	format('pgqueue.%s has %s dead rows, and autovacuum is not processing it: %s. Last vacuum: %s.', c.relname, c.dead, r.reason,
		coalesce(pgqueue._format_duration(c.vacuumed) || ' ago', 'never')),
	format('`vacuum (analyze) pgqueue.%s`, and fix the cause.', c.relname)
from candidate c
cross join autovacuum a
cross join lateral (
	select case
		when not a.enabled or not c.enabled then 'it is off'
		when a.busy >= a.max_workers then format('all its workers are busy elsewhere (autovacuum_max_workers is %s)', a.max_workers)
		when c.vacuumed > interval '1 day' then 'check the server log for the cause'
	end as reason
) r
where c.dead >= greatest(10 * c.threshold, 100000) and coalesce(c.vacuumed > interval '10 minutes', true) and r.reason is not null
$$;
