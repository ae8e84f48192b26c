-- Returns a resolved request with its keys spelled as p_keys: the active key and the window key, or null for one that stays.
-- own_spellings then has, in the same form, those from which the keys differ, or is null if neither does.
create or replace function pgqueue._with_spellings(p_namespace text, p_request pgqueue._request, p_keys text[])
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_task_name constant text := r.task_name;
	v_own constant text[] := array[coalesce(r.own_spellings[1], r.active_key), coalesce(r.own_spellings[2], r.window_key)];
begin
	r.task_name := pgqueue._key_name(p_namespace, v_task_name); -- only for the hashes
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
	r.own_spellings := nullif(array[
		nullif(v_own[1], r.active_key), case when r.window_hash is not null then nullif(v_own[2], r.window_key) end], array[null, null]);
	return r;
end
$$;
