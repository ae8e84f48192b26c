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
	v_places tid[];
	v_deleted pgqueue.member_result[];
begin
	-- Once, unless others hold some of the rows: then it looks for more.
	while v_after is not null and v_pruned.tasks < p_max loop
		select array_agg(e.id), array_agg(e.finished_at) into v_ids, v_ends
		from pgqueue._expired(p_namespace, p_now, p_retention, p_failed_retention, v_after, p_until, p_max - v_pruned.tasks,
			p_discarded_retention, p_lost_retention) e;
		select array_agg(e.id order by e.id desc), array_agg(h.place) into v_gone, v_places
		from unnest(v_ids, v_ends) e (id, finished_at)
		cross join lateral (
			select t.ctid as place
			from pgqueue.task t
			where t.namespace = p_namespace and (t.id, t.finished_at) = (e.id, e.finished_at) -- it has not been retried meanwhile
			limit 1
			for update skip locked
		) h;
		-- With the rows locked, no more joins can commit. Results can be large, so only those that a group needs are collected.
		with gone as (
			delete from pgqueue.task t
			where t.namespace = p_namespace and t.ctid = any (v_places)
			returning t.id, t.name, t.status, t.result, pgqueue._discard_reason(t.status, t.waits_for, t.superseded_by) as reason
		)
		select array_agg(row(g.id, g.name, g.status, n.result, g.reason)::pgqueue.member_result) into v_deleted
		from gone g
		left join lateral (
			select g.result
			from pgqueue.group_member m
			cross join lateral (select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = m.group_id limit 1) w
			where m.namespace = p_namespace and m.task_id between g.id and g.id and w.status <> 'SUCCESSFUL' and g.result is not null
			order by m.task_id
			limit 1
		) n on true;
		perform pgqueue._deleted(p_namespace, v_deleted, v_gone);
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
