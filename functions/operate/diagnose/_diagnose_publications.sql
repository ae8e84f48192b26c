-- Reports logical replication publications that make updates of pgqueue's tables fail, or that would give a subscriber an incomplete or
-- wrong copy of those tables. Missing tables and operations are reported only for a publication that includes the table unique_lock, which
-- is taken as a sign that it is meant to replicate the whole queue. Any other publication is assumed to publish selected tables on purpose.
create or replace function pgqueue._diagnose_publications(out severity pgqueue.severity, out description text, out remedy text)
returns setof record
language plpgsql
stable
as $$
declare
	v_publication record;
	v_missing text;
begin
	return query
	select distinct 'CRITICAL'::pgqueue.severity,
		format('Publication %I has a row filter or column list on %s that does not fit the replica identity, '
			'so PostgreSQL rejects updates.', l.publication, l.id),
		format('Filter only by namespace and list the key''s columns, or publish the whole table: '
			'`alter publication %1$I drop table %2$s; alter publication %1$I add table %2$s`', l.publication, l.id)
	from pgqueue._publication_limits() l
	join pg_publication p on p.pubname = l.publication and (p.pubupdate or p.pubdelete)
	join pg_class c on c.relkind = 'r' and l.id in (c.oid, pg_partition_root(c.oid))
	cross join lateral (
		select array_agg(a.attname) as columns
		from pg_index i
		join pg_attribute a on a.attrelid = i.indrelid and a.attnum = any (i.indkey)
		where i.indrelid = c.oid and i.indisprimary
	) k
	where c.relnamespace = 'pgqueue'::regnamespace
		and case when c.relreplident = 'f' then l.listed is not null else not (l.filtered <@ k.columns and l.listed @> k.columns) end;

	return query
	select 'WARNING'::pgqueue.severity,
		format('Publication %I uses publish_via_partition_root, for which pgqueue.task_live needs the replica identity FULL.', n),
		'Remove any column list on the tasks from the publications, then `alter table pgqueue.task_live replica identity full`'
	from pgqueue._root_publications() n;

	for v_publication in
		select p.pubname as name, p.pubinsert and p.pubupdate and p.pubdelete as every_change,
			array_agg(format('pgqueue.%I', t.tablename)::regclass) as tables
		from pg_publication p
		join pg_publication_tables t on t.pubname = p.pubname and t.schemaname = 'pgqueue'
		group by p.pubname, p.pubinsert, p.pubupdate, p.pubdelete
		having bool_or(t.tablename = 'unique_lock')
		order by p.pubname
	loop
		select string_agg(t.id::text, ', ' order by t.id::text) into v_missing
		from pgqueue._queue_tables() t
		where not array[t.id, t.root] && v_publication.tables;
		if v_missing is not null then
			return query
			select 'WARNING'::pgqueue.severity,
				format('Publication %I lacks some of the queue''s tables, so a subscriber gets an incomplete queue.', v_publication.name),
				format('`alter publication %I add table %s`, then refresh the subscriptions.', v_publication.name, v_missing);
		end if;
		if not v_publication.every_change then
			return query
			select 'WARNING'::pgqueue.severity,
				format('Publication %I omits inserts, updates or deletes, so a subscriber gets a wrong copy of the queue.',
					v_publication.name),
				format('`alter publication %I set (publish = ''insert, update, delete, truncate'')`, then create the subscribers again. '
					'If they do not need the queue, publish only your own tables.', v_publication.name);
		end if;
	end loop;
end
$$;
