-- Returns another spelling of a resolved request's key if that is in use for the request's values, and its own spelling is not. Otherwise
-- it returns null. p_what: 'active_key' or 'window_key'.
--
-- A spelling counts as in use as long as it has a row. Although its holder or window has ended, a transaction that has the row locked may
-- be using it, for example to add a follower. The enqueue waits for that transaction, and returns to its own spelling if the key is free.
create or replace function pgqueue._spelling_in_use(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type, p_what text)
returns text
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_key constant text := case when p_what = 'active_key' then r.active_key else r.window_key end;
	v_spellings constant text[] := pgqueue._payload_spellings(p_type, p_what, v_key, r.payload);
	v_now constant timestamptz := pgqueue._now();
	v_stored record;
	v_fingerprint bytea;
begin
	if (v_key <> any (v_spellings)) is not true then
		return null;
	end if;
	for v_stored in
		select s.* from pgqueue._stored_keys(p_namespace, p_type, p_what, v_key || array_remove(v_spellings, v_key), v_now) s
	loop
		if v_stored.key = v_key then
			exit when v_stored.held;
		elsif (v_stored.key_values <> v_spellings[1]) is not true then
			return v_stored.key;
		elsif p_what = 'window_key' then -- the time of the window can mislead, but a request with its fingerprint has the same values
			select w.fingerprint into v_fingerprint from pgqueue.unique_window w where w.namespace = p_namespace and w.key = v_stored.hash;
			r.window_key := v_stored.key;
			if pgqueue._matches_legacy_fingerprint(p_namespace, r, v_fingerprint, v_stored.task_id) then
				return v_stored.key;
			end if;
		end if;
	end loop;
	return null;
end
$$;
