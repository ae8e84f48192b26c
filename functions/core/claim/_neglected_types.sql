-- Returns the queues and types of claimable tasks that have been due for 5 seconds, among the newest 1000 tasks that are at least that old.
create or replace function pgqueue._neglected_types(p_namespace text, p_now timestamptz)
returns pgqueue.unhandled_type[]
language plpgsql
stable
as $$
declare
	v_since constant timestamptz := p_now - interval '5 seconds';
	-- v_first is the lowest task ID to sample. IDs sort by creation time, and normally there is no lower bound. But while an old snapshot
	-- keeps dead index entries from being removed, the search for 1000 tasks could read the entries of all tasks deleted since that
	-- snapshot was taken. In that case, only tasks created in the 10 seconds before v_since are sampled.
	v_first constant uuid := case when pgqueue._cleanup_deferred(p_namespace) then pgqueue._min_id_at(v_since - interval '10 seconds')
		else '00000000-0000-0000-0000-000000000000' end;
	v_types pgqueue.unhandled_type[];
begin
	select coalesce(array_agg(row(d.queue, d.name)::pgqueue.unhandled_type), '{}') into v_types
	from (
		select distinct n.queue, n.name
		from (
			-- Sample in ID order rather than in claim order. While an old snapshot exists, a scan in claim order would first have to read
			-- the dead index entries of all tasks that were claimed since the snapshot was taken.
			select t.queue, t.name, t.claimable, t.run_after
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.id >= v_first and t.id < pgqueue._min_id_at(v_since)
			order by t.id desc
			limit 1000
		) n
		where n.claimable and n.run_after <= v_since
	) d;
	return v_types;
end
$$;
