-- Fills in the receipts of the requests that write nothing: duplicates of a pending task, and requests whose window is open.
-- p_receipts has a null for each request that has none yet, and is null if none has.
-- A request with a new window key and a held active key gets the holder's receipt too, but stays _unfinished. p_policies gets the holder's
-- policy hash for that window, because the holder may be deleted before the batch has locked its keys.
create or replace function pgqueue._batch_duplicates(
	p_namespace text, p_requests pgqueue._request[], p_lock_keys uuid[], p_windows uuid[], inout p_receipts pgqueue.receipt[],
	inout p_policies bytea[])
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
	k pgqueue._key_state;
begin
	if p_receipts is not null then
		select array_agg(i.lock_key), array_agg(i.window_hash) into v_lock_keys, v_windows
		from (
			select case when (u.receipt).ordinal is null then u.lock_key end, case when (u.receipt).ordinal is null then u.window_hash end
			from (select unnest(p_receipts), unnest(p_lock_keys), unnest(p_windows)) u (receipt, lock_key, window_hash)
		) i (lock_key, window_hash);
	end if;
	for k in select s.* from pgqueue._key_states(p_namespace, v_lock_keys, v_windows, v_now) s where s.pending or s.expires_at is not null loop
		v_receipt := case when k.expires_at is not null then
			pgqueue._numbered(pgqueue._window_receipt(p_namespace, p_requests[k.ordinal], k, false), k.ordinal) end;
		if v_receipt.ordinal is null then
			continue when not k.pending;
			if (p_requests[k.ordinal]).on_duplicate = 'LATEST' then
				v_latest := true;
				continue;
			elsif p_windows[k.ordinal] is not null then
				select pgqueue._policy_hash(t.max_attempts, t.policy) into v_policy_hash
				from pgqueue.task t where t.namespace = p_namespace and t.id = k.holder_id;
				continue when not found;
				p_policies[k.ordinal] := v_policy_hash;
			end if;
			v_receipt := k.holder;
		end if;
		v_receipts[k.ordinal] := v_receipt;
		v_found[k.ordinal] := true;
	end loop;
	if (v_latest or p_windows is not null) and v_found @> '{true,false}' then
		-- Discard a receipt if an earlier request in the batch may change the holder of its active key.
		v_receipts := array(
			select case when i.lock_key is null or bool_and(i.reads) over (partition by i.lock_key order by i.ordinal) then i.receipt end
			from (select generate_series(1, cardinality(v_found)), unnest(v_lock_keys), unnest(v_found), unnest(v_receipts))
				i (ordinal, lock_key, reads, receipt)
			order by i.ordinal);
	end if;
	p_receipts := v_receipts;
end
$$;
