-- Enqueues the requests of a batch that still need a write (see _needs_write), one by one and in order. This is the last step of _batch.
-- Returns p_receipts with the receipts of those requests filled in. Unless p_continue is set, it stops at the first rejected request.
-- p_busy: the hashes of the keys that the batch could not lock. A request that needs one of them is rejected (see _race_error).
-- p_error: PostgreSQL's message for the lock timeout, to include in those rejections.
-- p_time: the default due time of the batch's tasks, or null if the batch has locked no keys.
-- p_policies: the OUT parameter policies of _batch_duplicates.
create or replace function pgqueue._batch_sequential(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_windows uuid[], p_receipts pgqueue.receipt[], p_policies bytea[],
	p_time timestamptz, p_busy uuid[], p_error text, p_wait boolean, p_continue boolean)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_ordinal integer;
	v_receipt pgqueue.receipt;
	r pgqueue._request;
begin
	foreach v_ordinal in array array(
		select i.n
		from (select generate_series(1, cardinality(p_ids)), unnest(p_windows), unnest(p_receipts)) i (n, window_hash, receipt)
		where pgqueue._needs_write(i.window_hash, i.receipt))
	loop
		r := p_requests[v_ordinal];
		if p_busy && array[r.window_hash, r.lock_key, pgqueue._sequence_id(r.sequence_key)] then
			v_receipt := pgqueue._race_error('busy', r.task_name, r.active_key, p_error);
		elsif (p_receipts[v_ordinal]).ordinal is not null then
			v_receipt := pgqueue._take_window(p_namespace, r, p_ids[v_ordinal], false);
			if v_receipt.ordinal is null then
				-- The window key is new, so make its row point to the holder of the request's active key. Use the holder that
				-- _batch_duplicates found earlier, even if that task has settled since. The batch has not locked the active key, so a
				-- second lookup could find a different holder, or none.
				v_receipt := p_receipts[v_ordinal];
				v_receipt.policy_drift := p_policies[v_ordinal] <> r.policy_hash;
				r.policy_hash := p_policies[v_ordinal];
				r.lock_key := null;
				perform pgqueue._update_key_rows(p_namespace, r, v_receipt.task_id, pgqueue._now());
			end if;
		else
			r.resolved := true;
			r.task_id := case when p_time is not null then p_ids[v_ordinal] end;
			r.batch_time := p_time;
			v_receipt := pgqueue._enqueue(p_namespace, r, p_wait);
		end if;
		p_receipts[v_ordinal] := pgqueue._with_ordinal(v_receipt, v_ordinal);
		exit when not p_continue and v_receipt.error_code is not null;
	end loop;
	return p_receipts;
end
$$;
