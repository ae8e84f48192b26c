-- Returns the tasks of the active keys of p_parents, from the oldest of those parents on, as a JSON array of
-- {id, work, rank, status, keeps}. "work" is the key's hash. A task replaces those of its key that have a lower rank: pending tasks rank
-- highest, and the others by age. "keeps" means that the task or a replacement is LATEST, so that its children may be outdated.
-- A DISCARDED task is included, because its children may still be there.
create or replace function pgqueue._replacements(p_namespace text, p_parents pgqueue.duplicate_explanation[])
returns jsonb
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_ids uuid[];
	v_hashes uuid[];
	v_tasks jsonb;
begin
	select array_agg(p.task_id), array_agg(p.key_hash) into v_ids, v_hashes from unnest(p_parents) p;
	with keys as (
		select distinct unnest(v_hashes) as hash
	), requests as (
		select t.id, i.hash, t.status, t.payload_time, t.requested_at
		from (
			select p.id, p.hash from unnest(v_ids, v_hashes) p (id, hash)
			union all
			select unnest(u.ids), k.hash
			from keys k
			cross join lateral (
				select o.task_id || o.beside as ids from pgqueue.unique_lock o
				where o.namespace = p_namespace and o.key between k.hash and k.hash
				order by o.key desc limit 1
			) u
		) i
		cross join lateral (
			select o.id, o.status, {{ template "payload time" "o" }} as payload_time, o.requested_at
			from pgqueue.task o
			where o.namespace = p_namespace and o.id = i.id
			limit 1
		) t
		union
		select h.id, k.hash, h.status, h.payload_time, h.requested_at
		from keys k
		cross join lateral (
			select o.id, o.status, {{ template "payload time" "o" }} as payload_time, o.requested_at
			from pgqueue.task_history o
			where o.namespace = p_namespace and o.lock_key between k.hash and k.hash
			order by o.lock_key
		) h
		union
		-- As in _newer_requests, this finds the finished tasks that are not archived.
		(select o.id, o.lock_key, o.status, {{ template "payload time" "o" }}, o.requested_at
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.lease_id is not null and (o.lock_key in (select unnest(v_hashes))) is true
		order by o.lease_id)
	)
	select jsonb_agg(jsonb_build_object('id', r.id, 'work', r.hash, 'rank', r.rank, 'status', r.status, 'keeps', r.keeps)) into v_tasks
	from (
		select q.id, q.hash, q.status, row_number() over by_rank as rank, bool_or(q.id in (select unnest(v_ids))) over by_rank as needed,
			count(q.requested_at) over (partition by q.hash order by q.status in ('READY', 'RUNNING') desc, q.payload_time desc,
				q.id desc) > 0 as keeps
		from requests q
		window by_rank as (partition by q.hash order by q.status in ('READY', 'RUNNING'), q.payload_time, q.id)
	) r
	where r.needed;
	return v_tasks;
end
$$;
