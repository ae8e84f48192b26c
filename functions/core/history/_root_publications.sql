-- Returns the publications whose subscribers would apply a delete from task_live to the wrong partition. If a publication has
-- publish_via_partition_root, the subscriber chooses the partition from the deleted row's values. The publisher sends the partition key
-- among those values only if the replica identity of task_live is FULL.
create or replace function pgqueue._root_publications()
returns setof name
language plpgsql
stable
as $$
begin
	perform from pg_publication p where p.pubviaroot and p.pubdelete;
	if not found then
		return;
	elsif (select c.relreplident <> 'f' from pg_class c where c.oid = 'pgqueue.task_live'::regclass) then
		return query
		select p.pubname
		from pg_publication p
		join pg_publication_tables t on t.pubname = p.pubname
		where p.pubviaroot and p.pubdelete and t.schemaname = 'pgqueue' and t.tablename = 'task';
	end if;
end
$$;
