-- Returns the columns of explain_copies that depend on the arguments of copy_task, once for each task. It takes no locks.
-- It follows the rules of copy_task and _enqueue for keys, and TestRepairModel compares it with them.
create or replace function pgqueue._explain_copy_requests(
	p_namespace text, p_task_ids uuid[], p_payload jsonb, p_patch jsonb, p_merge jsonb, p_options jsonb, p_now timestamptz,
	out task_id uuid, out refusal text, out sequence_key text, out key_hashes uuid[], out holder_ids uuid[], out newer_id uuid,
	out continued_by uuid)
returns setof record
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_hash constant bytea := pgqueue._check_copy_arguments(p_namespace, p_payload, p_patch, p_merge, p_options);
	v_ids uuid[] := array(select distinct unnest(p_task_ids));
	v_errors text[];
	v_sequence_keys text[];
	v_hashes uuid[];
	v_windows uuid[];
	v_import_windows uuid[];
	v_latest boolean[];
	v_times timestamptz[];
	v_targets uuid[];
	v_newest jsonb; -- by key. Of the values that are aggregated for one key, an object keeps the last
	v_compared uuid[];
	v_continued jsonb; -- by task
	v_holders text[]; -- arrays as text, because their lengths differ
begin
	select array_agg(c.original_id),
		array_agg(coalesce((c.request).refusal.error_detail ->> 'reason', (c.request).refusal.error_message)),
		array_agg((c.request).sequence_key),
		array_agg((c.request).lock_key), array_agg(case when not c.same_window then (c.request).window_hash end),
		array_agg(c.import_window), array_agg((c.request).on_duplicate = 'LATEST' or (c.request).requested_at is not null),
		array_agg((c.request).requested_at)
	into v_ids, v_errors, v_sequence_keys, v_hashes, v_windows, v_import_windows, v_latest, v_times
	from pgqueue._copy_requests(p_namespace, v_ids, p_payload, p_patch, p_merge, p_options, p_now) c;
	select array_agg(h.target_id order by h.ordinality), array_agg(h.holder_ids::text order by h.ordinality) into v_targets, v_holders
	from pgqueue._meet_holders(p_namespace, v_ids, v_hashes, v_latest, v_times, false, p_now) with ordinality h;
	select jsonb_object_agg(n.hash, jsonb_build_object('id', n.id, 'at', n.payload_time) order by n.payload_time, n.id) into v_newest
	from ({{ template "former holders" }}) n;
	-- A failed run of a schedule with catch_up is not compared with the other runs, so neither is a copy that keeps its key.
	v_compared := array(select d.task_id from pgqueue._newer_requests(p_namespace, v_ids, '{}', p_now, true) d);
	select jsonb_object_agg(c.task_id, to_jsonb(c)) into v_continued from pgqueue._continued_tasks(p_namespace, v_ids, null) c;
	return query
	select r.id,
		coalesce(
			(select 'the same copy exists already' from pgqueue.task_copy c
				where c.namespace = p_namespace and c.original_id = r.id and c.request_hash = v_hash limit 1),
			r.error,
			(select 'the copy''s window key is in use' from pgqueue.unique_window w
				where w.namespace = p_namespace and w.key = coalesce(r.window_hash, r.import_window) and (w.expires_at > p_now) is true
				limit 1)),
		case when r.target_id is null then r.sequence_key end,
		array_remove(array[case when r.latest is not true then r.lock_key end, r.window_hash], null), r.holder_ids::uuid[],
		(select n.id from pgqueue.task o
			where o.namespace = p_namespace and o.id = r.id and (n.at, n.id) > ({{ template "payload time" "o" }}, o.id)
				and not (o.status in ('FAILED', 'LOST', 'DISCARDED') and o.lock_key is not distinct from r.lock_key
					and o.id not in (select unnest(v_compared)))
			limit 1),
		case when (r.latest and k.copy_key = r.lock_key) is not true then k.copy_id end
	from unnest(v_ids, v_errors, v_sequence_keys, v_hashes, v_windows, v_import_windows, v_latest, v_targets, v_holders)
		r (id, error, sequence_key, lock_key, window_hash, import_window, latest, target_id, holder_ids)
	cross join lateral jsonb_to_record(v_newest -> r.lock_key::text) n (id uuid, at timestamptz)
	cross join lateral jsonb_to_record(v_continued -> r.id::text) k (copy_id uuid, copy_key uuid);
end
$$;
