-- Finds the requests of a batch that need no new task, and fills in their receipts. It writes nothing to the database. A request needs no
-- new task if its window key is still valid, or if a pending task holds its active key and the request's on_duplicate is not 'LATEST'.
-- p_lock_keys, p_windows: the hashes of each request's active key and window key.
-- p_receipts: the receipts so far, with a null for each request that has none. The array itself may be null.
-- p_policies: the value of "policies" that an earlier call returned, or null.
-- OUT receipts: p_receipts with the new receipts filled in.
-- OUT policies: p_policies, updated for each request that reuses the holder of its active key but has a new window key. Such a request's
-- element is set to the hash of the holder's policy. The caller must still store the new window key (see _needs_write), and needs the hash
-- to do so. The hash is read here because the holder may be deleted before then.
create or replace function pgqueue._batch_duplicates(
	p_namespace text, p_requests pgqueue._request[], p_lock_keys uuid[], p_windows uuid[], p_receipts pgqueue.receipt[], p_policies bytea[],
	out receipts pgqueue.receipt[], out policies bytea[])
returns record
language plpgsql
volatile
as $$
declare
	v_receipts pgqueue.receipt[] := coalesce(p_receipts, array_fill(null::pgqueue.receipt, array[cardinality(p_requests)]));
	v_found boolean[] := array_fill(false, array[cardinality(p_requests)]);
	v_lock_keys uuid[] := p_lock_keys;
	v_windows uuid[] := p_windows;
	v_now constant timestamptz := pgqueue._now();
	v_latest boolean := false;
	v_receipt pgqueue.receipt;
	v_policy_hash bytea;
	v_state pgqueue._key_state;
begin
	policies := p_policies;
	if p_receipts is not null then
		select array_agg(i.lock_key), array_agg(i.window_hash) into v_lock_keys, v_windows
		from (
			select case when (u.receipt).ordinal is null then u.lock_key end, case when (u.receipt).ordinal is null then u.window_hash end
			from (select unnest(p_receipts), unnest(p_lock_keys), unnest(p_windows)) u (receipt, lock_key, window_hash)
		) i (lock_key, window_hash);
	end if;
	for v_state in select s.* from pgqueue._key_states(p_namespace, v_lock_keys, v_windows, v_now) s
		where s.pending or s.expires_at is not null loop
		v_receipt := case when v_state.expires_at is not null then
			pgqueue._with_ordinal(pgqueue._window_receipt(p_namespace, p_requests[v_state.ordinal], v_state, false), v_state.ordinal) end;
		if v_receipt.ordinal is null then
			continue when not v_state.pending;
			if (p_requests[v_state.ordinal]).on_duplicate = 'LATEST' then
				v_latest := true;
				continue;
			elsif p_windows[v_state.ordinal] is not null then
				select pgqueue._policy_hash(t.max_attempts, t.policy) into v_policy_hash
				from pgqueue.task t where t.namespace = p_namespace and t.id = v_state.holder_id;
				continue when not found;
				policies[v_state.ordinal] := v_policy_hash;
			end if;
			v_receipt := v_state.holder;
		end if;
		v_receipts[v_state.ordinal] := v_receipt;
		v_found[v_state.ordinal] := true;
	end loop;
	if (v_latest or p_windows is not null) and v_found @> '{true,false}' then
		-- Remove a request's receipt if an earlier request with the same active key has no receipt yet. The earlier request may change
		-- which task holds the key, which would make the later request's receipt wrong.
		v_receipts := array(
			select case when i.lock_key is null or bool_and(i.reads) over (partition by i.lock_key order by i.ordinal) then i.receipt end
			from (select generate_series(1, cardinality(v_found)), unnest(v_lock_keys), unnest(v_found), unnest(v_receipts))
				i (ordinal, lock_key, reads, receipt)
			order by i.ordinal);
	end if;
	receipts := v_receipts;
end
$$;
