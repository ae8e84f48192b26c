-- Tells how copies would meet the other pending tasks that have their active keys. It takes no locks: _supersede decides later, under the
-- key's lock. The arrays have an element for each original, and the result a row.
-- p_latest: whether its copy is LATEST. p_times: the copy's requested_at, or null if it is to displace any payload.
-- p_correct: whether a copy displaces the payload of an earlier copy of its original. In any case, it follows one that is running.
-- requested_at: the time to give the copy. It is just after that of such a payload.
-- holder_ids: the tasks that must end before the copy can replace its original, which are those ranked before any older payload.
-- target_id: the READY task whose payload the copy would replace.
create or replace function pgqueue._meet_holders(
	p_namespace text, p_task_ids uuid[], p_lock_keys uuid[], p_latest boolean[], p_times timestamptz[], p_correct boolean,
	p_now timestamptz, out requested_at timestamptz, out holder_ids uuid[], out target_id uuid)
returns setof record
language plpgsql
stable
as $$
begin
	return query
	select n.requested_at, coalesce(h.ids[1:array_position(h.yields, true) - 1], h.ids),
		case when h.yields[1] and h.ready[1] then h.ids[1] end
	from unnest(p_task_ids, p_lock_keys, p_latest, p_times) with ordinality r (id, lock_key, latest, requested_at, ordinal)
	left join lateral (
		select o.task_id, array_remove(o.task_id || o.beside, r.id) as ids from pgqueue.unique_lock o
		where o.namespace = p_namespace and o.key = r.lock_key
		limit 1
	) l on true
	left join lateral (
		select o.status = 'READY' and pgqueue._is_wait(o.waits_for, 'task') and o.requested_at is not null and o.lock_key = r.lock_key
			as follows
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = r.id
		limit 1
	) t on true
	left join lateral (
		select true as found from pgqueue.failure_record o
		where o.namespace = p_namespace and o.task_id = r.id and not o.outdated and r.latest
		limit 1
	) f on true
	left join lateral (
		select {{ template "payload time" "o" }} as requested_at
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = l.task_id and (p_correct or o.status = 'RUNNING') and r.requested_at is not null and (
			select true from pgqueue.task_copy c
			where c.namespace = p_namespace and c.original_id = r.id and (c.copy_id = o.id) is true
				and coalesce(c.generation, c.copy_id) = coalesce(o.generation, o.id)
			limit 1)
		limit 1
	) e on true
	cross join lateral (select greatest(r.requested_at, e.requested_at + {{ template "lead of a correction" }})) n (requested_at)
	cross join lateral (
		-- The copy of a failure task must be a task of its own, which takes over the record.
		select array_agg(b.id order by b.ordinal) as ids, array_agg(s.status = 'READY' order by b.ordinal) as ready,
			array_agg(case when r.latest then (s.requested_at >= n.requested_at) is not true and (s.status = 'RUNNING' or f.found is null)
				else t.follows and s.status = 'RUNNING' end order by b.ordinal) as yields
		from unnest(l.ids) with ordinality b (id, ordinal)
		cross join lateral (
			select o.status, {{ template "key expiry" "o" }} as key_expiry, {{ template "payload time" "o" }} as requested_at
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = b.id
			limit 1
		) s
		where s.status in ('READY', 'RUNNING') and not pgqueue._past_expiry(s.key_expiry, p_now)
	) h
	order by r.ordinal;
end
$$;
