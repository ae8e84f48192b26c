-- Scans the next p_max tasks after the ID p_after, and sets lease_id to _no_lease on finished tasks where it is null, because _archive_step
-- finds only tasks with a lease_id. Finished tasks without one come from an earlier schema version or from manual changes.
-- marked: it changed at least one task. last_id: the p_after for the next call, or null if the scan reached the end.
create or replace function pgqueue._mark_finished(p_namespace text, p_after uuid, p_max integer, out marked boolean, out last_id uuid)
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
		marked := (pgqueue._run_batch(p_namespace, 'mark finished', v_ctids::text[], null)).changed > 0;
	end if;
end
$$;
