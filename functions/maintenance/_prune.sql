-- Deletes tasks after one id and up to another that are past their retention, p_max at most, with their attempts, expired windows, and the closed
-- sessions that no task names any more. See _expired.
create or replace function pgqueue._prune(
	p_namespace text, p_now timestamptz, p_retention interval, p_failed_retention interval, p_after uuid, p_until uuid, p_max bigint,
	p_discarded_retention interval default null, p_lost_retention interval default null)
returns pgqueue.pruned
language plpgsql
volatile
as $$
declare
	v_pruned pgqueue.pruned := (0::bigint, 0::bigint, 0::bigint, null::uuid);
	v_after uuid := p_after;
	v_ids uuid[];
	v_ends timestamptz[];
	v_gone uuid[];
begin
	-- Once, unless others hold some of the rows: then it looks for more.
	while v_after is not null and v_pruned.tasks < p_max loop
		select array_agg(e.id), array_agg(e.finished_at) into v_ids, v_ends
		from pgqueue._expired(p_namespace, p_now, p_retention, p_failed_retention, v_after, p_until, p_max - v_pruned.tasks,
			p_discarded_retention, p_lost_retention) e;
		with old as materialized (
			select h.place
			from unnest(v_ids, v_ends) e (id, finished_at)
			cross join lateral (
				select t.ctid as place
				from pgqueue.task t
				where t.namespace = p_namespace and (t.id, t.finished_at) = (e.id, e.finished_at) -- it has not been retried meanwhile
				limit 1
				for update skip locked
			) h
		), gone as (
			delete from pgqueue.task t where t.namespace = p_namespace and t.ctid = any (array(select o.place from old o))
			returning t.id
		), members as (
			delete from pgqueue.group_member m using gone g where m.namespace = p_namespace and m.group_id = g.id
		), history as (
			delete from pgqueue.attempt a using gone g where a.namespace = p_namespace and a.task_id = g.id
		)
		select array_agg(g.id order by g.id desc) into v_gone from gone g;
		v_after := v_ids[p_max - v_pruned.tasks];
		v_pruned.tasks := v_pruned.tasks + coalesce(cardinality(v_gone), 0);
		v_pruned.last_id := coalesce(v_gone[1], v_pruned.last_id);
	end loop;
	with expired as materialized (
		select w.key
		from pgqueue.unique_window w
		where w.namespace = p_namespace and w.expires_at <= p_now
		order by w.expires_at
		limit p_max
		for update skip locked
	)
	delete from pgqueue.unique_window w using expired e where w.namespace = p_namespace and w.key = e.key;
	get diagnostics v_pruned.windows = row_count;
	perform pgqueue._prune_leases(p_namespace, p_after, p_until);
	return v_pruned;
end
$$;
