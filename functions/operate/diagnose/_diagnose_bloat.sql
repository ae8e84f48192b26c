-- Reports tables and indexes that are at least three times as large as their rows need, and waste at least 100 MB. The needed size is an
-- estimate: the average column widths from ANALYZE, plus 40 bytes of overhead per row. Partial indexes are assumed to hold every row.
-- Two kinds of free space are normal, and count as needed:
-- - What a fillfactor reserves.
-- - A page of the history's primary key for each unsuccessful task, which outlasts the successful tasks on that page.
create or replace function pgqueue._diagnose_bloat()
returns setof pgqueue._database_finding
language sql
stable
parallel safe
as $$
select 'bloat', 'WARNING'::pgqueue.severity, null::text,
	format('%s pgqueue.%s takes %s, its rows need about %s.', case r.relkind when 'i' then 'Index' else 'Table' end, r.relname,
		pg_size_pretty(r.size), pg_size_pretty(r.needed)),
	case r.relkind
		when 'i' then format('`reindex index concurrently pgqueue.%s`', r.relname)
		else format('Queue tables keep their peak size, and new rows will reuse the space. To reclaim it, run `vacuum full pgqueue.%s`, '
			'which locks the table, or pg_repack, which does not.', r.relname)
	end
from (
	select c.relkind, c.relname, pg_relation_size(c.oid) as size,
		(greatest(t.reltuples, pg_stat_get_live_tuples(t.oid)) * (40 + w.width) * 100 / o.fillfactor + k.bytes)::bigint as needed
	from pg_class c
	left join pg_index i on i.indexrelid = c.oid
	join pg_class t on t.oid = coalesce(i.indrelid, c.oid)
	cross join lateral (
		select sum(s.avg_width * (1 - s.null_frac)) as width
		from pg_stats s
		join pg_attribute a on a.attrelid = t.oid and a.attname = s.attname
		where s.schemaname = 'pgqueue' and s.tablename = t.relname and (i.indkey is null or a.attnum = any (i.indkey))
	) w
	cross join lateral (
		select coalesce(max(p.option_value)::float8, 100) as fillfactor
		from pg_options_to_table(c.reloptions) p where p.option_name = 'fillfactor'
	) o
	cross join lateral (
		select greatest(max(f.reltuples), 0) * current_setting('block_size')::bigint as bytes
		from pg_class f where c.relname = 'task_history_pkey' and f.relnamespace = c.relnamespace and f.relname = 'task_history_failed_idx'
	) k
	where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'i') and c.relpages >= 100
) r
where r.size >= 3 * r.needed and r.size - r.needed >= 100 * 1024 * 1024
order by r.size - r.needed desc
$$;
