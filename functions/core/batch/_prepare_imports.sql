-- Adjusts the requests of those items of enqueue_many that have an origin (see export_tasks). It takes no locks, and returns the requests
-- unresolved. The original may be missing, as in another namespace.
-- OUT window_keys: for a request that must not meet its original's window, the key to use instead. Null if there is no such request.
create or replace function pgqueue._prepare_imports(
	p_namespace text, p_requests pgqueue._request[], p_items jsonb, out requests pgqueue._request[], out window_keys text[])
returns record
language plpgsql
stable
as $$
declare
	v_now constant timestamptz := pgqueue._now();
	v_origins constant pgqueue._origin[] := pgqueue._item_origins(p_items);
	v_by_time boolean;
	v_origin pgqueue._origin;
	v_names text[];
	v_types pgqueue.task_type[];
	v_resolved pgqueue._request;
	v_original record;
	v_window record;
	v_window_key text;
	r pgqueue._request;
	y pgqueue.task_type;
begin
	select d.names, d.types into v_names, v_types from pgqueue._declared_types(p_namespace, p_requests) d;
	requests := p_requests;
	foreach r in array p_requests loop
		v_origin := v_origins[r.ordinal];
		continue when v_origin is null or (r.refusal).error_code is not null;
		v_origin.id := coalesce(v_origin.id, uuid '00000000-0000-0000-0000-000000000000'); -- Citus would look for null on every node
		y := v_types[array_position(v_names, r.task_name)];
		v_by_time := v_origin.requested_at is not null and r.on_duplicate is not distinct from v_origin.on_duplicate;

		-- 1. The active key. If a correction has changed a key that the type takes from the payload, the item still has the old one.
		if r."unique" and r.active_key is null and y.window_required and (r.on_duplicate is null or v_origin.latest) then
			r.on_duplicate := coalesce(nullif(r.on_duplicate, 'REUSE'), 'BY_PAYLOAD'); -- or the window key would take its place
		end if;
		v_resolved := pgqueue._resolve(p_namespace, r, y);
		if (v_resolved.refusal).error_code = 'PQ003' and (v_resolved.refusal).error_detail ->> 'what' = 'active_key' then
			r.active_key := null;
			v_resolved := pgqueue._resolve(p_namespace, r, y);
		end if;
		if (v_resolved.refusal).error_code is null and (v_resolved.window_hash is not null or v_by_time) then
			select t.status, t.created_at, t.lock_key,
				coalesce(t.replaced_by, t.superseded_by) is not null or (
					select true from pgqueue.task_copy c
					where c.namespace = p_namespace and c.original_id = v_origin.id limit 1) is not null as continued,
				case when v_resolved.window_hash is not null then t.payload end as payload
			into v_original
			from pgqueue.task t
			where t.namespace = p_namespace and t.id = v_origin.id;

			-- 2. LATEST, unless the item's on_duplicate has been edited. _supersede compares the payloads' times under the key's lock.
			if v_by_time and v_resolved.lock_key is not null and (v_origin.latest or v_resolved.on_duplicate = 'LATEST') then
				-- The import of a follower replaces its original's payload. Any other pending original would run as well.
				r.requested_at := v_origin.requested_at
					+ case when v_origin.on_duplicate = 'LATEST' then interval '1 microsecond' else '0' end;
				r.on_duplicate := case when v_original.status in ('READY', 'RUNNING') and v_original.lock_key = v_resolved.lock_key
					and v_origin.on_duplicate is distinct from 'LATEST' then 'REUSE' else 'LATEST' end;
			end if;

			-- 3. The window. Only a task whose work is undone, and that no other task has taken over, may run again within it.
			if v_resolved.window_hash is not null and num_nonnulls(y.window_selector, y.window_key_template) > 0 then
				v_window_key := pgqueue._import_window_key(v_origin.id, v_resolved.window_hash);
				perform from pgqueue.unique_window w
				where w.namespace = p_namespace and w.key = pgqueue._window_key(coalesce(y.key_name, y.name), v_window_key)
					and (w.expires_at > v_now) is true;
				if not found then
					select w.task_id, w.accepted_at into v_window from pgqueue.unique_window w
					where w.namespace = p_namespace and w.key = v_resolved.window_hash and (w.expires_at > v_now) is true;
					if not found or (v_original.status in ('FAILED', 'LOST', 'DISCARDED') and not v_original.continued) is not true then
						v_window_key := null;
					elsif v_window.task_id <> v_origin.id then
						-- If the original is itself a copy or an import, the window is that of an earlier task.
						if (v_window.accepted_at <= v_original.created_at and case when y.window_key_template is null
								then (pgqueue._declared_key(y.name, 'window_key', y.window_selector, v_original.payload, null)).key
									= (pgqueue._declared_key(y.name, 'window_key', y.window_selector, r.payload, null)).key
								else (pgqueue._template_key(y.name, 'window_key', y.window_key_template, v_original.payload, null)).key
									= (pgqueue._template_key(y.name, 'window_key', y.window_key_template, r.payload, null)).key
								end) is not true then
							v_window_key := null;
						end if;
					end if;
				end if;
				if v_window_key is not null then
					window_keys[r.ordinal] := v_window_key;
				end if;
			end if;
		end if;
		requests[r.ordinal] := r;
	end loop;
end
$$;
