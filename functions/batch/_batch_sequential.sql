-- The last step of _batch: enqueues the unfinished requests one by one, in order. The batch has locked their keys, except those in p_busy,
-- whose requests are rejected with p_error. p_time: the due time of the tasks that the batch created, or null if it holds no keys.
-- p_policies: see _batch_duplicates.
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
				-- The active key is not locked, so the window is linked to the holder that was seen, even if that has ended since.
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
