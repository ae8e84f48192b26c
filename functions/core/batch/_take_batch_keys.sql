-- Acquires the window keys, active keys and sequence keys of a batch's requests that have no receipt, in the order given under "Lock order"
-- in README.md. It inserts the rows of new keys and locks the rows of existing keys. If several requests have the same window key or active
-- key, only the first can acquire it.
-- p_linkable: see _batch_duplicates. If it is true, the holders are read again once the window keys are acquired. The requests that then
-- match a holder get their receipts, and do not lock their active keys.
-- p_create: if false, the keys are only locked. No window is linked, and no element of "creates" is true.
-- p_skip_busy: whether to skip the keys that another transaction has locked.
-- p_sequenced: whether any request has a sequence key.
-- p_fixed_snapshot: whether the isolation level is above READ COMMITTED.
-- OUT receipts: p_receipts with the new receipts filled in.
-- OUT creates: for each request, whether the caller must insert its task now. It is true only if the request acquired all its keys. The
-- array is null if every request has a receipt.
-- OUT busy: the hashes of the skipped keys.
-- OUT created_at: the creation time for the tasks, if their windows determine it.
-- OUT with_window, with_key: the task IDs of the requests that acquired their window key, and their active key.
create or replace function pgqueue._take_batch_keys(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_lock_keys uuid[], p_windows uuid[], p_receipts pgqueue.receipt[],
	p_linkable boolean, p_create boolean, p_skip_busy boolean, p_sequenced boolean, p_fixed_snapshot boolean,
	out receipts pgqueue.receipt[], out creates boolean[], out busy uuid[], out created_at timestamptz,
	out with_window uuid[], out with_key uuid[])
returns record
language plpgsql
volatile
as $$
declare
	v_wants_key boolean[] := array(select (unnest(p_receipts)).ordinal is null);
	v_links bytea[];
	v_lock_start timestamptz;
	v_in_order boolean[];
	v_unused_keys uuid[];
begin
	receipts := p_receipts;
	if true <> all (v_wants_key) then
		return;
	elsif p_windows is not null then
		v_lock_start := pgqueue._now();
		if p_skip_busy then
			select w.taken, w.busy into with_window, busy
			from pgqueue._take_free_keys(p_namespace, p_requests, p_ids, p_windows, v_wants_key, 'window', v_lock_start) w;
		else
			with_window := pgqueue._take_windows(p_namespace, p_requests, p_ids, v_wants_key, v_lock_start);
		end if;
		if p_linkable then
			select d.receipts, d.links into receipts, v_links
			from pgqueue._batch_duplicates(p_namespace, p_requests, p_ids, p_lock_keys, p_windows, p_receipts) d;
			v_wants_key := array(select (unnest(receipts)).ordinal is null);
		end if;
	end if;
	if p_skip_busy then
		select k.taken, array_cat(_take_batch_keys.busy, k.busy) into with_key, busy
		from pgqueue._take_free_keys(p_namespace, p_requests, p_ids, p_lock_keys, v_wants_key, 'active') k;
	else
		with_key := pgqueue._take_keys(p_namespace, p_ids, p_lock_keys, v_wants_key);
	end if;
	if p_fixed_snapshot then
		-- The insert of a key also succeeds if its row was deleted after the snapshot, which then shows both rows. Give such a key up
		-- again, so that its request goes to _enqueue and gets the race error.
		select array_agg(i.key) into v_unused_keys
		from unnest(p_lock_keys, v_wants_key) i (key, wanted)
		cross join lateral (
			select from pgqueue.unique_lock l where l.namespace = p_namespace and l.key between i.key and i.key
			order by l.key desc offset 1 limit 1
		) l
		where i.wanted;
		if v_unused_keys is not null then
			perform pgqueue._give_up_keys(p_namespace, p_ids, v_unused_keys);
			with_key := array(
				select unnest(with_key)
				except select i.id from unnest(p_ids, p_lock_keys) i (id, key) where i.key in (select unnest(v_unused_keys)));
		end if;
	end if;
	if p_sequenced then
		select s.in_order, array_cat(_take_batch_keys.busy, s.busy) into v_in_order, busy
		from pgqueue._take_batch_sequences(p_namespace, p_requests, p_ids, v_wants_key, with_window, with_key, p_skip_busy) s;
	end if;
	select array_agg(c.creates), array_agg(i.lock_key) filter (where i.got_key and not c.creates)
	into creates, v_unused_keys
	from (
		select u.wanted and u.in_order is not false as wanted, u.window_hash, u.lock_key,
			u.id in (select unnest(with_window)) as got_window, u.id in (select unnest(with_key)) as got_key
		from unnest(p_ids, p_windows, p_lock_keys, v_wants_key, v_in_order) u (id, window_hash, lock_key, wanted, in_order)
		offset 0
	) i
	cross join lateral (
		select p_create and i.wanted and (i.window_hash is null or i.got_window) and (i.lock_key is null or i.got_key) as creates) c;
	-- A request that acquired its active key but cannot create its task yet is left to _batch_sequential, which takes the key again.
	if v_unused_keys is not null then
		perform pgqueue._give_up_keys(p_namespace, p_ids, v_unused_keys);
	end if;
	-- As in _enqueue, a window must start less than a millisecond before its task's creation time. The windows started at v_lock_start, so
	-- either the tasks take that time, or the windows start again. The first saves a write, but a task with an active key or a sequence key
	-- must be younger than the key's previous tasks, and a wait must not use up part of a window. Assume that there was a wait if locking
	-- the keys took longer than the threshold below, which is several times the normal duration.
	if with_window is not null and true = any (creates) then
		created_at := pgqueue._now();
		if with_key is null and not p_sequenced
				and created_at - v_lock_start <= interval '2 milliseconds' + cardinality(p_ids) * interval '100 microseconds' then
			created_at := v_lock_start;
		elsif created_at - v_lock_start >= interval '1 millisecond' then
			perform pgqueue._take_windows(p_namespace, p_requests, p_ids, creates, created_at);
		end if;
	end if;
	if v_links is not null and p_create then
		perform pgqueue._link_windows(p_namespace, p_requests, receipts, v_links);
	end if;
end
$$;
