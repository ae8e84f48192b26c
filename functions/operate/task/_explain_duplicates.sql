-- Returns a row for each of the tasks that is FAILED, LOST or DISCARDED and has an active key, in order of ID. A bulk retry that skips
-- duplicates leaves out those with a holder_id or a newer_id.
create or replace function pgqueue._explain_duplicates(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns setof pgqueue.duplicate_explanation
language plpgsql
stable
as $$
declare
	v_tasks record;
	v_edges pgqueue.wait_edge[];
	v_awaited uuid[];
begin
	select array_agg(t.id) as ids, array_agg(t.name) as names, array_agg(t.active_key) as keys, array_agg(t.lock_key) as hashes,
		array_agg(t.payload_time) as times, array_agg(t.id) filter (where e.task_id is not null) as halting
	into v_tasks
	from unnest(p_task_ids) i (id)
	cross join lateral (
		select o.id, o.name, o.status, o.active_key, o.lock_key, {{ template "payload time" "o" }} as payload_time
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = i.id
		limit 1
	) t
	left join lateral (
		select o.task_id from pgqueue.sequence_entry o where o.namespace = p_namespace and o.task_id between i.id and i.id
		order by o.task_id
		limit 1
	) e on true
	where t.lock_key is not null and t.status in ('FAILED', 'LOST', 'DISCARDED');
	v_edges := pgqueue._wait_edges(p_namespace, v_tasks.ids, true, 'UNFINISHED');
	select v_tasks.halting || array_agg(e.awaited_id) into v_awaited
	from unnest(v_edges) e
	cross join lateral (select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = e.task_id limit 1) t
	where e.kind in ('member', 'child') and t.status <> 'SUCCESSFUL';
	return query
	select t.id, k.hash, pgqueue._key_holder(p_namespace, k.hash, p_now),
		nullif(first_value(t.id) over (partition by k.hash order by t.payload_time desc, t.id desc), t.id),
		t.id in (select a from unnest(v_awaited) a)
	from unnest(v_tasks.ids, v_tasks.names, v_tasks.keys, v_tasks.hashes, v_tasks.times) t (id, name, key, hash, payload_time)
	cross join lateral pgqueue._spelling_for_retry(p_namespace, t.id, t.name, t.key, t.hash) k
	order by t.id;
end
$$;
