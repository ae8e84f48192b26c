-- Enqueues the requests of a batch that have no receipt yet, one by one and in order. This is the last step of _batch.
-- Returns p_receipts with the receipts of those requests filled in. Unless p_continue is set, it stops at the first rejected request.
-- p_busy: the hashes of the keys that the batch could not lock. A request that needs one of them is rejected (see _race_error).
-- p_error: PostgreSQL's message for the lock timeout, to include in those rejections.
-- p_time: the default due time of the batch's tasks, or null if the batch has locked no keys.
--
-- Each replacement leaves a row version that later ones must pass. So of a run of LATEST requests (see _latest_runs), only the last is
-- written, in the place of the first.
create or replace function pgqueue._batch_sequential(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_windows uuid[], p_receipts pgqueue.receipt[],
	p_time timestamptz, p_busy uuid[], p_error text, p_wait boolean, p_continue boolean)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_ordinals constant integer[] := array_positions(array(select (unnest(p_receipts)).ordinal), null);
	v_firsts integer[];
	v_lasts integer[];
	v_ordinal integer;
	v_receipt pgqueue.receipt;
	r pgqueue._request;
begin
	if p_windows is not null and p_time is not null then
		perform pgqueue._give_up_windows(p_namespace, p_ids, p_windows, p_receipts);
	end if;
	if cardinality(v_ordinals) > 2 then
		select l.firsts, l.lasts into v_firsts, v_lasts from pgqueue._latest_runs(p_requests, p_receipts) l;
	end if;
	foreach v_ordinal in array v_ordinals loop
		r := p_requests[coalesce(v_lasts[v_ordinal], v_ordinal)];
		if v_firsts[v_ordinal] < v_ordinal then
			v_receipt := p_receipts[v_firsts[v_ordinal]];
			if v_receipt.disposition = 'CREATED' then
				v_receipt.disposition := 'REPLACED'::pgqueue.disposition;
				v_receipt.duplicate_match := 'ACTIVE'::pgqueue.duplicate_match;
			end if;
		elsif p_busy && array[r.window_hash, r.lock_key, pgqueue._sequence_id(r.sequence_key)] then
			v_receipt := pgqueue._race_error('busy', r.task_name, r.active_key, p_error);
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
