-- Calls _copy_request for each of the tasks that exists, with a fixed number of queries.
-- same_window: the type takes the same window key from the copy's payload as from the original's.
-- import_window: in that case, the hash of the window that an import of the original would have (see _import_window_key).
create or replace function pgqueue._copy_requests(
	p_namespace text, p_task_ids uuid[], p_payload jsonb, p_patch jsonb, p_merge jsonb, p_options jsonb, p_now timestamptz,
	out original_id uuid, out request pgqueue._request, out same_window boolean, out import_window uuid)
returns setof record
language plpgsql
stable
as $$
declare
	v_new_name constant text := p_options ->> 'task_name';
	v_names text[];
	v_types pgqueue.task_type[];
	v_lifetimes jsonb;
	v_item jsonb;
	v_type pgqueue.task_type;
begin
	select d.names, d.types into v_names, v_types from pgqueue._types_of_tasks(p_namespace, p_task_ids, v_new_name) d;
	-- expires_after counts from the start time, so a new start time moves an expiry that has not passed.
	if p_options ?| '{delay,run_after}' then
		select jsonb_object_agg(i.id, pgqueue._policy_interval(t.policy, 'expires_after')) into v_lifetimes
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.policy, o.expires_at from pgqueue.task o where o.namespace = p_namespace and o.id = i.id limit 1) t
		where t.expires_at > p_now;
	end if;
	for original_id, v_item in select e.* from pgqueue._task_requests(p_namespace, p_task_ids, p_now) e loop
		if v_lifetimes ->> original_id::text is not null then
			v_item := v_item - 'expires_at' || jsonb_build_object('expires_after', v_lifetimes -> original_id::text);
		end if;
		v_type := v_types[array_position(v_names, v_item ->> 'task_name')];
		request := pgqueue._copy_request(p_namespace, original_id, v_item, v_type,
			v_types[array_position(v_names, coalesce(v_new_name, v_item ->> 'task_name'))], p_payload, p_patch, p_merge, p_options, p_now);
		same_window := request.window_hash is not null and (request.window_hash
			= (pgqueue._copy_request(p_namespace, original_id, v_item, v_type, v_type, null, null, null, null, p_now)).window_hash) is true;
		import_window := case when same_window then pgqueue._window_key(coalesce(v_type.key_name, v_type.name),
			pgqueue._import_window_key(original_id, request.window_hash)) end;
		return next;
	end loop;
end
$$;
