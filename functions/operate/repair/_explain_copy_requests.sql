-- Returns the columns of explain_copies that depend on the arguments of copy_task, once for each task. It takes no locks.
-- It follows the rules of _replace_original and _enqueue for keys, and TestRepairModel compares it with them.
create or replace function pgqueue._explain_copy_requests(
	p_namespace text, p_task_ids uuid[], p_payload jsonb, p_patch jsonb, p_merge jsonb, p_options jsonb, p_now timestamptz,
	out task_id uuid, out refusal text, out sequence_key text, out key_hashes uuid[], out holder_ids uuid[])
returns setof record
language plpgsql
stable
as $$
declare
	v_hash constant bytea := pgqueue._check_copy_arguments(p_namespace, p_payload, p_patch, p_merge, p_options);
	v_ids uuid[] := array(select distinct unnest(p_task_ids));
	v_forced constant boolean := p_options ->> 'on_duplicate' is not null;
	v_errors text[];
	v_sequence_keys text[];
	v_lock_keys uuid[];
	v_windows uuid[];
	v_latest boolean[];
begin
	select array_agg(c.original_id), array_agg((c.request).refusal.error_message), array_agg((c.request).sequence_key),
		array_agg((c.request).lock_key), array_agg(case when not c.same_window then (c.request).window_hash end),
		array_agg((c.request).on_duplicate = 'LATEST')
	into v_ids, v_errors, v_sequence_keys, v_lock_keys, v_windows, v_latest
	from pgqueue._copy_requests(p_namespace, v_ids, p_payload, p_patch, p_merge, p_options, p_now) c;
	return query
	select r.id,
		coalesce(
			(select 'the same copy exists already' from pgqueue.task_copy c
				where c.namespace = p_namespace and c.original_id = r.id and c.request_hash = v_hash limit 1),
			r.error,
			(select 'the copy''s window key is in use' from pgqueue.unique_window w
				where w.namespace = p_namespace and w.key = r.window_hash and (w.expires_at > p_now) is true limit 1)),
		r.sequence_key, array_remove(array[r.lock_key, r.window_hash], null),
		-- The copy can follow a running holder; see _yield_to_newer.
		case when true = any (h.running) and (r.latest and (v_forced or n.older) or t.follows)
			then h.ids[1:array_position(h.running, true) - 1] else h.ids end
	from unnest(v_ids, v_errors, v_sequence_keys, v_lock_keys, v_windows, v_latest)
		r (id, error, sequence_key, lock_key, window_hash, latest)
	left join lateral (
		select o.task_id, array_remove(o.task_id || o.beside, r.id) as ids from pgqueue.unique_lock o
		where o.namespace = p_namespace and o.key = r.lock_key
		limit 1
	) l on true
	left join lateral (
		select {{ template "no newer than" "r.id" }} as older
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = l.task_id and r.latest
		limit 1
	) n on true
	cross join lateral (
		select array_agg(b.id order by b.ordinal) as ids, array_agg(s.status = 'RUNNING' order by b.ordinal) as running
		from {{ template "pending tasks of key" "l.ids" }} and not pgqueue._past_expiry(s.expires_at, p_now)
	) h
	left join lateral (
		select o.status = 'READY' and pgqueue._is_wait(o.waits_for, 'task') and o.lock_key = r.lock_key as follows
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = r.id
		limit 1
	) t on true;
end
$$;
