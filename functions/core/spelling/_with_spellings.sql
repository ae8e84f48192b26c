-- Returns a resolved request with its keys spelled as p_keys: the active key and the window key, or null for one that stays.
create or replace function pgqueue._with_spellings(p_namespace text, p_request pgqueue._request, p_keys text[])
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_task_name constant text := r.task_name;
begin
	r.task_name := pgqueue._key_name(p_namespace, v_task_name); -- only for the hashes
	r.own_spellings := null;
	if p_keys[1] is not null then
		r.active_key := p_keys[1];
		r.lock_key := pgqueue._lock_key(r.task_name, r.active_key);
	end if;
	if r.window_hash is not null then
		r.window_key := coalesce(p_keys[2], r.window_key);
		r.window_hash := pgqueue._window_key(r.task_name, r.window_key);
		r.fingerprint := pgqueue._fingerprint(r);
	end if;
	r.task_name := v_task_name;
	return r;
end
$$;
