-- Locks every key of the requests that have no receipt yet, window keys first. A key goes to the first request that has it.
-- creates: for each request, whether it got all its keys and so creates a task. busy: the keys that p_skip_busy made it leave out.
create or replace function pgqueue._take_batch_keys(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_lock_keys uuid[], p_windows uuid[], p_receipts pgqueue.receipt[],
	p_skip_busy boolean, out creates boolean[], out busy uuid[])
returns record
language plpgsql
volatile
as $$
declare
	v_wanted boolean[] := array(select (unnest(p_receipts)).ordinal is null);
	v_begun timestamptz;
	v_with_window uuid[];
	v_with_key uuid[];
	v_spare_windows uuid[];
	v_spare_keys uuid[];
begin
	if true <> all (v_wanted) then
		return;
	elsif p_windows is not null then
		v_begun := pgqueue._now();
	end if;
	if p_skip_busy then
		select w.taken, w.busy into v_with_window, busy from pgqueue._take_free_keys(p_namespace, p_requests, p_ids, p_windows, v_wanted, true) w;
		select k.taken, array_cat(_take_batch_keys.busy, k.busy) into v_with_key, busy
		from pgqueue._take_free_keys(p_namespace, p_requests, p_ids, p_lock_keys, v_wanted, false) k;
	else
		v_with_window := case when p_windows is not null then pgqueue._take_windows(p_namespace, p_requests, p_ids, v_wanted) end;
		v_with_key := pgqueue._take_keys(p_namespace, p_ids, p_lock_keys, v_wanted);
	end if;
	select array_agg(i.wanted and i.has_window and i.has_key),
		array_agg(i.window_hash) filter (where i.window_hash is not null and i.has_window and not i.has_key),
		array_agg(i.lock_key) filter (where i.lock_key is not null and i.has_key and not i.has_window)
	into creates, v_spare_windows, v_spare_keys
	from (
		select u.wanted, u.window_hash, u.lock_key, u.window_hash is null or u.id in (select unnest(v_with_window)) as has_window,
			u.lock_key is null or u.id in (select unnest(v_with_key)) as has_key
		from unnest(p_ids, p_windows, p_lock_keys, v_wanted) u (id, window_hash, lock_key, wanted)
		offset 0
	) i;
	-- A request that got only one of its keys has to decide again. Other transactions still wait for the deleted row until this one ends.
	if v_spare_windows is not null then
		delete from pgqueue.unique_window w
		where w.namespace = p_namespace and w.ctid = any (array(
			select (select u.ctid from pgqueue.unique_window u where u.namespace = p_namespace and u.key = k.key) from unnest(v_spare_windows) k (key)));
	end if;
	if v_spare_keys is not null then
		delete from pgqueue.unique_lock l
		where l.namespace = p_namespace and l.ctid = any (array(
			select (select u.ctid from pgqueue.unique_lock u where u.namespace = p_namespace and u.key = k.key) from unnest(v_spare_keys) k (key)));
	end if;
	-- A window must not lose the time that the batch has waited for a key. The limit is several times what taking the keys needs.
	if pgqueue._now() - v_begun > interval '2 milliseconds' + cardinality(p_ids) * interval '100 microseconds' then
		perform pgqueue._take_windows(p_namespace, p_requests, p_ids, creates);
	end if;
end
$$;
