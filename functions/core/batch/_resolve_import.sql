-- _resolve for a request that repeats the task p_origin. That task may be missing, as in another namespace. p_item: the request as JSON.
-- p_replacing: see _prepare_imports.
create or replace function pgqueue._resolve_import(
	p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type, p_item jsonb, p_origin pgqueue._origin, p_replacing boolean,
	p_now timestamptz)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	y alias for p_type;
	v_id constant uuid := coalesce(p_origin.id, '00000000-0000-0000-0000-000000000000'); -- Citus would look for null on every node
	v_by_time constant boolean := p_origin.requested_at is not null and p_request.on_duplicate is not distinct from p_origin.on_duplicate;
	v_has_window constant boolean := num_nonnulls(y.window_selector, y.window_key_template) > 0;
	v_derives constant boolean := num_nonnulls(y.fairness_key, y.sequence_key, y.resource_keys, y.resource_costs) > 0;
	v_original record;
	v_correction record;
	v_corrected pgqueue._request;
	v_window record;
	v_window_key text;
	v_window_hash uuid;
	r pgqueue._request;
begin
	-- 1. The active key. If a correction has changed a key that the type takes from the payload, the item still has the old one.
	-- A derived key needs BY_PAYLOAD, or the window key would take its place.
	if p_request."unique" and p_request.active_key is null and y.window_required
			and (p_request.on_duplicate is null or p_origin.latest) then
		p_request.on_duplicate := coalesce(nullif(p_request.on_duplicate, 'REUSE'), 'BY_PAYLOAD');
	end if;
	r := pgqueue._resolve(p_namespace, p_request, y);
	if (r.refusal).error_code = 'PQ003' and (r.refusal).error_detail ->> 'what' = 'active_key' then
		p_request.active_key := null;
		r := pgqueue._resolve(p_namespace, p_request, y);
	end if;
	if (r.refusal).error_code is not null or not (v_by_time or v_has_window or v_derives) then
		return r;
	end if;
	select t.name, t.created_at, t.lock_key, case when p_replacing then 'DISCARDED' else t.status end as status, t.payload,
		coalesce(t.replaced_by, t.superseded_by) is not null or (
			select true from pgqueue.task_copy c where c.namespace = p_namespace and c.original_id = v_id limit 1) is not null as continued
	into v_original
	from pgqueue.task t
	where t.namespace = p_namespace and t.id = v_id;

	-- 2. The other keys and the costs. If the corrected payload does not yield them, the item's own apply.
	if v_derives and v_original.name = r.task_name and v_original.payload::text <> r.payload::text then
		v_correction := pgqueue._on_corrected(p_item, v_original.payload, y);
		y.resource_costs := nullif(coalesce(y.resource_costs, '{}') || v_correction.costs, '{}');
		v_corrected := pgqueue._resolve(p_namespace, jsonb_populate_record(p_request, v_correction.changes), y);
		r := case when (v_corrected.refusal).error_code is null then v_corrected else r end;
	end if;

	-- 3. LATEST, unless the item's on_duplicate has been edited. _supersede compares the payloads' times under the key's lock.
	if v_by_time and r.lock_key is not null and (p_origin.latest or r.on_duplicate = 'LATEST') then
		r.requested_at := p_origin.requested_at + {{ template "lead of a correction" }};
		-- A pending original already runs a payload that has not been corrected. The import of a follower is LATEST in any case.
		r.on_duplicate := case when v_original.status in ('READY', 'RUNNING') and v_original.lock_key = r.lock_key
			and v_original.payload is not distinct from r.payload
			and p_origin.on_duplicate is distinct from 'LATEST' then 'REUSE' else 'LATEST' end;
	end if;

	-- 4. The window. Only a task whose work is undone, and that no other task has taken over, may run again within it.
	if r.window_hash is null or not v_has_window then
		return r;
	end if;
	v_window_key := pgqueue._import_window_key(v_id, r.window_hash);
	v_window_hash := pgqueue._window_key(coalesce(y.key_name, y.name), v_window_key);
	perform from pgqueue.unique_window w where w.namespace = p_namespace and w.key = v_window_hash and (w.expires_at > p_now) is true;
	if not found then -- this is the first import
		select w.task_id, w.accepted_at into v_window from pgqueue.unique_window w
		where w.namespace = p_namespace and w.key = r.window_hash and (w.expires_at > p_now) is true;
		-- If the original is itself a copy or an import, the window is that of an earlier task.
		if (v_original.status in ('FAILED', 'LOST', 'DISCARDED') and not v_original.continued
				and (v_window.task_id = v_id or v_window.accepted_at <= v_original.created_at
					and (pgqueue._payload_keys(y.window_key_template, y.window_selector, v_original.payload))[1]
						= (pgqueue._payload_keys(y.window_key_template, y.window_selector, r.payload))[1])) is not true then
			return r;
		end if;
	end if;
	r.window_key := v_window_key;
	r.window_hash := v_window_hash;
	r.own_spellings := nullif(array[r.own_spellings[1], null], array[null, null]);
	return r;
end
$$;
