-- Fills in what a request's type declares, makes its keys and checks every rule. The request comes back marked as resolved, and its refusal says
-- what is wrong, if anything. A resolved request is returned as it is, so a selector runs only once.
-- A derived active key is not stored in active_key: "unique" is set instead, and _active_key computes it.
-- p_type_read: the caller has read the type into p_type, which is null if it is not declared.
create or replace function pgqueue._resolve(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type default null, p_type_read boolean default false)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	v_type alias for p_type;
	r pgqueue._request;
	v_whole boolean;
	v_active record;
	v_window record;
	v_length_error text := pgqueue._length_error('window_length', p_request.window_length);
begin
	if p_request.resolved then
		return p_request;
	elsif not p_type_read then
		select y.* into v_type from pgqueue.task_type y where y.namespace = p_namespace and y.name = p_request.task_name;
	end if;
	r := pgqueue._typed(p_request, v_type);
	if r.on_duplicate = 'BY_PAYLOAD' then
		r.on_duplicate := v_type.on_duplicate;
		r."unique" := true;
	end if;
	r.payload := coalesce(r.payload, 'null');
	r.metadata := nullif(r.metadata, 'null');
	r.resolved := true;
	if r.fairness_key is not null then
		r.refusal := coalesce(r.refusal,
			case when r.fairness_key = '' and p_request.fairness_key is null then
				pgqueue._refusal('PQ005', format('key_selector_failed: fairness_key %s of task %s must select one string, number or boolean, and not be empty',
					to_jsonb(v_type.fairness_key), to_jsonb(r.task_name)), jsonb_build_object('what', 'fairness_key', 'selector', v_type.fairness_key)) end,
			pgqueue._key_error('fairness_key', r.fairness_key));
	end if;
	r.refusal := coalesce(r.refusal,
		case when array_position(r.resource_keys, null) is not null and array_position(p_request.resource_keys, null) is null then
			pgqueue._refusal('PQ005', format('key_selector_failed: resource_keys %s of task %s: a path finds nothing in the payload, or no string, number or boolean',
				to_jsonb(v_type.resource_keys), to_jsonb(r.task_name)), jsonb_build_object('what', 'resource_keys', 'selector', v_type.resource_keys)) end,
		pgqueue._argument_error(p_namespace, r, coalesce(v_type.max_payload_bytes, 1048576)));
	if (r.refusal).error_code is not null then
		return r; -- before any key is made from a payload that may be too large
	end if;
	v_whole := coalesce(v_type.active_selector::text = '$', false);
	v_active := pgqueue._declared_key(r.task_name, 'active_key', v_type.active_required and not v_whole,
		case when not v_whole then v_type.active_selector end, r.payload, r.active_key);
	v_window := pgqueue._declared_key(r.task_name, 'window_key', v_type.window_required, v_type.window_selector, r.payload, r.window_key);
	-- A window key replaces the derived key, unless on_duplicate asks for an active key.
	r."unique" := v_whole or (r."unique" and v_active.key is null and (v_window.key is null or p_request.on_duplicate in ('LATEST', 'BY_PAYLOAD'))) is true;
	r.active_key := case when not r."unique" then v_active.key end;
	r.window_key := v_window.key;
	r.window_length := coalesce(v_type.window_length, r.window_length);
	r.refusal := coalesce(
		case when v_length_error is not null then pgqueue._refusal('PQ007', 'invalid_window: ' || v_length_error) end,
		v_active.refusal, v_window.refusal,
		case
			when p_request.window_length <> v_type.window_length then
				pgqueue._mismatch(r.task_name, 'window_length', p_request.window_length::text, v_type.window_length::text)
			when r."unique" and v_active.key <> pgqueue._active_key(p_namespace, r) then
				pgqueue._mismatch(r.task_name, 'active_key', v_active.key, pgqueue._active_key(p_namespace, r))
		end,
		pgqueue._key_error('active_key', r.active_key), pgqueue._key_error('window_key', r.window_key),
		case
			when p_request.on_duplicate = 'LATEST' and r.active_key is null and not r."unique" then
				pgqueue._refusal('22023', 'on_duplicate is LATEST, which needs an active key')
			when p_request.on_duplicate = 'BY_PAYLOAD' and p_request.active_key is not null then
				pgqueue._refusal('22023', 'on_duplicate is BY_PAYLOAD, which cannot be combined with active_key')
			when r.window_key is null and r.window_length is not null then
				pgqueue._refusal('PQ007', 'invalid_window: window_length is given without window_key')
			when r.window_key is not null and r.window_length is null then
				pgqueue._refusal('PQ007', 'invalid_window: window_key is given without window_length')
		end);
	return r;
end
$$;
