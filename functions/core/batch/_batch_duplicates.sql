-- Finds the requests of a batch that need no new task, and fills in their receipts from one snapshot. It writes nothing to the database. A
-- request needs no new task if its window key is still valid, or if a pending task holds its active key and the request's on_duplicate is
-- not 'LATEST'. A request gets no receipt while an earlier request with one of its keys has none, because that one may change the key.
--
-- If the active key is held and the window key is new, the window must be linked to the holder. Such a request gets its receipt only once
-- the batch has acquired the window key for it (see _take_windows). A holder that was read before then could have ended, and other calls
-- could have used the window key since.
--
-- p_ids, p_lock_keys, p_windows: each request's task ID, and the hashes of its active key and window key.
-- p_receipts: the receipts so far, with a null for each request that has none. The array itself may be null.
-- OUT receipts: p_receipts with the new receipts filled in.
-- OUT links: for each request whose window the caller must now link (see _link_windows), the hash of the holder's policy. Null if there are
-- no such requests.
-- OUT linkable: true if a request could be linked once its window key is acquired.
create or replace function pgqueue._batch_duplicates(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_lock_keys uuid[], p_windows uuid[], p_receipts pgqueue.receipt[],
	out receipts pgqueue.receipt[], out links bytea[], out linkable boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_receipts pgqueue.receipt[] := coalesce(p_receipts, array_fill(null::pgqueue.receipt, array[cardinality(p_requests)]));
	v_lock_keys uuid[] := p_lock_keys;
	v_windows uuid[] := p_windows;
	v_now constant timestamptz := pgqueue._now();
	-- Without window keys and LATEST, requests with the same key get the same result, so their order does not matter.
	v_ordered boolean := p_windows is not null;
	-- For each request, the ordinals of the previous request with its active key, and of the previous and the first with its window key.
	v_previous_key integer[];
	v_previous_window integer[];
	v_first_window integer[];
	v_first integer;
	v_links bytea[];
	v_receipt pgqueue.receipt;
	s pgqueue._key_state;
begin
	if p_receipts is not null then
		select array_agg(i.lock_key), array_agg(i.window_hash) into v_lock_keys, v_windows
		from (
			select case when (u.receipt).ordinal is null then u.lock_key end, case when (u.receipt).ordinal is null then u.window_hash end
			from (select unnest(p_receipts), unnest(p_lock_keys), unnest(p_windows)) u (receipt, lock_key, window_hash)
		) i (lock_key, window_hash);
	end if;
	for s in select k.* from pgqueue._key_states(p_namespace, v_lock_keys, v_windows, v_now) k
		where k.pending or k.expires_at is not null loop
		if v_ordered then
			if v_first_window is null then
				select array_agg(o.previous_key order by o.ordinal), array_agg(o.previous_window order by o.ordinal),
					array_agg(o.first_window order by o.ordinal)
				into v_previous_key, v_previous_window, v_first_window
				from (
					select i.ordinal,
						case when i.lock_key is not null then lag(i.ordinal) over (partition by i.lock_key order by i.ordinal) end,
						case when i.window_hash is not null then lag(i.ordinal) over same_window end,
						case when i.window_hash is not null then first_value(i.ordinal) over same_window end
					from (select generate_series(1, cardinality(p_ids)), unnest(v_lock_keys), unnest(v_windows))
						i (ordinal, lock_key, window_hash)
					window same_window as (partition by i.window_hash order by i.ordinal)
				) o (ordinal, previous_key, previous_window, first_window);
			end if;
			continue when v_previous_key[s.ordinal] is not null and (v_receipts[v_previous_key[s.ordinal]]).ordinal is null
				or v_previous_window[s.ordinal] is not null and (v_receipts[v_previous_window[s.ordinal]]).ordinal is null;
			v_first := v_first_window[s.ordinal];
			if v_links[v_first] is not null then -- an earlier request links this window, so answer as if that were already written
				v_receipt := v_receipts[v_first];
				v_receipt.duplicate_match := 'WINDOW';
				s.window_task := v_receipt;
				s.policy_hash := v_links[v_first];
				s.expires_at := pgqueue._add_delay(v_now, (p_requests[v_first]).window_length);
			end if;
			if s.expires_at is not null and (s.window_task).task_id <> p_ids[s.ordinal] then
				v_receipt := pgqueue._window_receipt(p_namespace, p_requests[s.ordinal], s, false);
				if v_receipt.ordinal is not null then
					v_receipts[s.ordinal] := pgqueue._with_ordinal(v_receipt, s.ordinal);
					continue;
				end if;
			end if;
			continue when not s.pending;
		end if;
		if (p_requests[s.ordinal]).on_duplicate = 'LATEST' then
			v_ordered := true;
		elsif p_windows[s.ordinal] is null then
			v_receipts[s.ordinal] := s.holder;
		elsif (s.window_task).task_id = p_ids[s.ordinal] then
			if v_links is null then
				v_links := array_fill(null::bytea, array[cardinality(p_ids)]);
			end if;
			v_links[s.ordinal] := s.holder_policy_hash;
			v_receipt := s.holder;
			v_receipt.policy_drift := s.holder_policy_hash <> (p_requests[s.ordinal]).policy_hash;
			v_receipts[s.ordinal] := v_receipt;
		else
			linkable := true;
		end if;
	end loop;
	receipts := v_receipts;
	links := v_links;
end
$$;
