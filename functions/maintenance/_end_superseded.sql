-- Handles the LATEST followers that their predecessor's outcome could not see or lock: it discards predecessors that are READY again, and releases the
-- followers of settled ones. freed: there were some. woken: the queues to notify.
create or replace function pgqueue._end_superseded(p_namespace text, p_now timestamptz, out freed boolean, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_settled uuid[];
	v_ready uuid[];
	v_end record;
begin
	select array_agg(f.predecessor) filter (where (p.status in ('READY', 'RUNNING')) is not true), array_agg(r.id) filter (where r.id is not null)
	into v_settled, v_ready
	from (
		select t.id, t.lock_key, pgqueue._waited_task(t.waits_for) as predecessor
		from pgqueue.task_live t
		where t.namespace = p_namespace and pgqueue._is_wait(t.waits_for, 'task') and t.status = 'READY'
		order by t.waits_for
	) f
	left join lateral (select t.status from pgqueue.task_live t where t.namespace = p_namespace and t.id = f.predecessor limit 1) p on true
	left join lateral (
		select t.id
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = f.predecessor and t.status = 'READY' and p.status = 'READY'
			and f.id = (select l.task_id from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = f.lock_key)
		limit 1
		for no key update skip locked
	) r on true;
	freed := coalesce(v_settled, v_ready) is not null;
	if v_settled is not null then
		woken := pgqueue._release_followers(p_namespace, v_settled);
	end if;
	if v_ready is not null then
		v_end := pgqueue._end_tasks(p_namespace, v_ready, array_fill('READY'::pgqueue.task_status, array[cardinality(v_ready)]), p_now);
		woken := woken || array(select q from pgqueue._ended(p_namespace, v_end.ended) q);
	end if;
end
$$;
