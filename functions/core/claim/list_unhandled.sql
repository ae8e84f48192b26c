create or replace function pgqueue.list_unhandled(
	lease_id uuid,
	namespace text default null)
returns setof pgqueue.unhandled_type
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_bitmapscan = off
set random_page_cost = 0
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_namespace text := pgqueue._authorized('list_unhandled', list_unhandled.namespace);
	v_since timestamptz := pgqueue._now() - interval '5 seconds';
	-- v_first is the lowest task ID to sample. IDs sort by creation time, and normally there is no lower bound. But while an old snapshot
	-- keeps dead index entries from being removed, the search for 1000 tasks could read the entries of all tasks deleted since that
	-- snapshot was taken. In that case, only tasks created in the 10 seconds before v_since are sampled.
	v_first uuid := case when pgqueue._cleanup_deferred(v_namespace) then pgqueue._min_id_at(v_since - interval '10 seconds')
		else '00000000-0000-0000-0000-000000000000' end;
begin
	return query
	select distinct n.queue::text, n.name::text
	from pgqueue.lease l
	cross join lateral (
		-- Sample in ID order rather than in claim order. While an old snapshot exists, a scan in claim order would first have to read the
		-- dead index entries of all tasks that were claimed since the snapshot was taken.
		select t.queue, t.name, t.claimable, t.run_after
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.id >= v_first and t.id < pgqueue._min_id_at(v_since)
		order by t.id desc
		limit 1000
	) n
	where l.namespace = v_namespace and l.id = list_unhandled.lease_id and n.claimable and n.run_after <= v_since
		and n.name <> all (l.task_names) and coalesce(l.queues, '{default}') && array[n.queue::text, '*']
	order by 1, 2;
end
$$;
comment on function pgqueue.list_unhandled is
'Lists task types that have been due for 5 seconds in a lease''s queues but that its worker cannot run. They need another worker, or their name is misspelled. Checks the newest 1000 tasks that are at least 5 seconds old and, while archiving waits for an old snapshot, at most 15.';
