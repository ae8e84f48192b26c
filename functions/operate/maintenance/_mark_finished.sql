-- Repairs finished tasks in task_live whose lease_id is null, which can result from manual changes or an earlier schema version.
-- _archive_step finds only tasks that have a lease_id, so this function gives them the placeholder _no_lease(). One call examines the next
-- p_max tasks after the ID p_after. p_isolate: see _run_batch.
-- marked: whether any task was changed. last_id: the p_after for the next call, or null if the scan reached the end.
create or replace function pgqueue._mark_finished(
	p_namespace text, p_after uuid, p_max integer, p_isolate boolean, out marked boolean, out last_id uuid)
returns record
language plpgsql
as $$
declare
	v_ctids tid[];
begin
	select array_agg(t.row_id) filter (where t.unmarked), (array_agg(t.id))[p_max] into v_ctids, last_id
	from (
		select o.id, o.ctid as row_id, o.lease_id is null and o.status not in ('READY', 'RUNNING') as unmarked
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.id > coalesce(p_after, '00000000-0000-0000-0000-000000000000')
		order by o.id
		limit p_max
	) t;
	marked := false;
	if v_ctids is not null then
		v_ctids := array(
			select o.ctid from pgqueue.task_live o
			where o.namespace = p_namespace and o.ctid = any (v_ctids) and o.lease_id is null and o.status not in ('READY', 'RUNNING')
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			for no key update skip locked);
		marked := (pgqueue._run_batch(p_namespace, 'mark finished', v_ctids::text[], null, p_isolate => p_isolate)).changed > 0;
	end if;
end
$$;
