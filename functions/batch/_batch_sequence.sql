-- The exact way of _batch: sends every request through the gate, in the order of the items. If it may wait, it takes all keys first. They are held
-- under ids that no task has, so the gate finds them free and gives them to the tasks that it creates. Keys that no task got are deleted at the end.
-- If the order of the items does not matter, _batch_reserved answers them together instead.
--
-- p_bounded: the gate needs an exception block here, see _guarded_gate. It is then called without waiting, because the waiting was done when the
-- keys were taken.
create or replace function pgqueue._batch_sequence(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_lock_keys uuid[], p_wanted boolean[],
	p_wait boolean, p_bounded boolean, p_continue boolean)
returns setof pgqueue.receipt
language plpgsql
volatile
as $$
declare
	v_reserved constant uuid[] := array[p_ids[1], p_ids[cardinality(p_ids)]];
	v_keys uuid[] := array(select case when (i.refusal).error_code is null then pgqueue._window_key(i.task_name, i.window_key) end from unnest(p_requests) i);
	v_windows uuid[];
	v_taken uuid[];
	v_creates boolean[];
	v_known pgqueue.receipt[];
	r pgqueue._request;
	v_receipt pgqueue.receipt;
begin
	if p_wait and not pg_is_in_recovery() then
		v_windows := pgqueue._take_windows(p_namespace, p_requests, p_ids, v_keys);
		v_taken := pgqueue._take_keys(p_namespace, p_ids, p_lock_keys, array(
			-- An open window answers by itself.
			select i.wanted and (i.key is null or i.key in (select k from unnest(v_windows) k)) from unnest(p_wanted, v_keys) i (wanted, key)),
			array(select i.on_duplicate is not distinct from 'LATEST' from unnest(p_requests) i));
		v_creates := case when not p_bounded then pgqueue._creators(p_requests, p_ids, v_keys, p_lock_keys, v_windows, v_taken) end;
	end if;
	if v_creates is not null then
		v_known := pgqueue._batch_reserved(p_namespace, p_requests, p_ids, v_keys, p_lock_keys, v_creates);
	end if;
	foreach r in array p_requests loop
		v_receipt := pgqueue._numbered(case when (r.refusal).error_code is not null then r.refusal
			else coalesce(v_known[r.ordinal], pgqueue._gate(p_namespace, r, p_wait and not p_bounded, p_reserved => v_reserved)) end, r.ordinal);
		if v_receipt.error_code is not null and not p_continue then
			perform pgqueue._raise_item(v_receipt);
		end if;
		return next v_receipt;
	end loop;
	if v_creates is not null then
		return; -- every reserved key has its task
	end if;
	delete from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = any (p_lock_keys) and l.task_id between v_reserved[1] and v_reserved[2];
	delete from pgqueue.unique_window w
	where w.namespace = p_namespace and w.key = any (v_windows) and w.task_id between v_reserved[1] and v_reserved[2];
end
$$;
