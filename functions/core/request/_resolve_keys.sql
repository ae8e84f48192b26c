-- Part of _resolve. Determines and validates a request's active key and window key, and returns the request with their hashes in lock_key
-- and window_hash. For a window key, it also sets fingerprint and policy_hash, which are used to compare requests that have the same key
-- (see _fingerprint and _policy_hash). If the request is invalid, the field `refusal` is set to an error receipt.
--
-- If the active key is derived from the payload (see _derived_key), only its hash is stored: lock_key is set and active_key is null.
-- p_given_on_duplicate: on_duplicate as the caller passed it, before the type's default was applied.
create or replace function pgqueue._resolve_keys(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type,
	p_given_on_duplicate text)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
	v_given text := r.active_key;
	v_derive boolean := y.active_selector::text = '$';
	v_respell boolean; -- whether a key may be in use in another spelling
	v_derived text;
	v_declared record;
	v_hash uuid;
begin
	if pgqueue._duration_ms(r.window_length) = 0 then
		r.refusal := pgqueue._error_receipt('PQ007', 'invalid_window: ' || pgqueue._duration_error('window_length', r.window_length));
		return r;
	elsif y.active_required and v_derive is not true then
		if y.active_key_template is null then
			v_declared := pgqueue._declared_key(r.task_name, 'active_key', y.active_selector, r.payload, r.active_key);
		else
			v_declared := pgqueue._template_key(r.task_name, 'active_key', y.active_key_template, r.payload, r.active_key);
		end if;
		if v_declared.key <> v_declared.plain then
			v_hash := pgqueue._lock_key(coalesce(y.key_name, r.task_name), v_declared.plain);
			perform from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_hash;
			v_respell := found;
		end if;
		r.active_key := v_declared.key;
		r.refusal := v_declared.refusal;
	end if;
	if y.window_required and (r.refusal).error_code is null then
		if y.window_key_template is null then
			v_declared := pgqueue._declared_key(r.task_name, 'window_key', y.window_selector, r.payload, r.window_key);
		else
			v_declared := pgqueue._template_key(r.task_name, 'window_key', y.window_key_template, r.payload, r.window_key);
		end if;
		if v_declared.key <> v_declared.plain then
			v_hash := pgqueue._window_key(coalesce(y.key_name, r.task_name), v_declared.plain);
			perform from pgqueue.unique_window w where w.namespace = p_namespace and w.key = v_hash;
			v_respell := v_respell or found;
		end if;
		r.window_key := v_declared.key;
		r.refusal := v_declared.refusal;
		if r.window_length <> y.window_length then
			r.refusal := coalesce(r.refusal, pgqueue._mismatch_error(r.task_name, 'window_length', r.window_length::text,
				y.window_length::text));
		end if;
		r.window_length := y.window_length;
		r.window_key_only := coalesce(r.window_key_only, y.window_key_only);
	end if;
	-- Derive the active key from the whole payload if the type's selector is '$'. Also derive it if the request has no active key, and
	-- either the caller passed on_duplicate BY_PAYLOAD or the request is a unique enqueue (r."unique", as from enqueue_unique). A unique
	-- enqueue that has a window key gets a derived active key only if the caller passed BY_PAYLOAD or LATEST.
	if v_derive or r.active_key is null
		and (p_given_on_duplicate = 'BY_PAYLOAD' or r."unique" and (r.window_key is null or p_given_on_duplicate = 'LATEST')) then
		v_derived := pgqueue._derived_key(p_namespace, coalesce(y.key_name, r.task_name), r.queue, r.payload);
		if r.active_key <> v_derived then
			r.refusal := coalesce(r.refusal, pgqueue._mismatch_error(r.task_name, 'active_key', r.active_key, v_derived));
		end if;
		r.active_key := null;
		r.lock_key := pgqueue._lock_key(coalesce(y.key_name, r.task_name), v_derived);
	end if;
	if r.active_key is not null then
		if not pgqueue._valid_key(r.active_key) then
			r.refusal := coalesce(r.refusal, pgqueue._key_error('active_key', r.active_key));
		end if;
		r.lock_key := pgqueue._lock_key(coalesce(y.key_name, r.task_name), r.active_key);
	end if;
	if r.window_key is not null then
		r.refusal := coalesce(r.refusal, pgqueue._key_error('window_key', r.window_key));
	end if;
	if p_given_on_duplicate = 'LATEST' and r.lock_key is null or p_given_on_duplicate = 'BY_PAYLOAD' and v_given is not null
			or num_nonnulls(r.window_key, r.window_length) = 1 then
		r.refusal := coalesce(r.refusal, case
			when p_given_on_duplicate = 'LATEST' and r.lock_key is null then
				pgqueue._error_receipt('22023', 'on_duplicate is LATEST, which needs an active key')
			when p_given_on_duplicate = 'BY_PAYLOAD' and v_given is not null then
				pgqueue._error_receipt('22023', 'on_duplicate is BY_PAYLOAD, which cannot be combined with active_key')
			when r.window_key is null then pgqueue._error_receipt('PQ007', 'invalid_window: window_length is given without window_key')
			else pgqueue._error_receipt('PQ007', 'invalid_window: window_key is given without window_length')
		end);
	elsif r.window_key is not null then
		r.task_name := coalesce(y.key_name, r.task_name); -- only for these two hashes; see _key_name
		r.window_hash := pgqueue._window_key(r.task_name, r.window_key);
		r.fingerprint := pgqueue._fingerprint(r);
		r.task_name := coalesce(y.name, r.task_name);
		r.policy_hash := pgqueue._policy_hash(r.max_attempts, r.policy);
	end if;
	if v_respell then
		r := pgqueue._respell_keys(p_namespace, r, y);
	end if;
	return r;
end
$$;
