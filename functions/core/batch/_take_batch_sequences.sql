-- Locks the sequences of the requests for which p_wanted is true. It is called by _take_batch_keys.
-- p_with_window: the task IDs of the requests that acquired their window key. p_with_key: the same for active keys.
-- OUT in_order: for each request, whether its task can be created now without breaking the order of its sequence. The value is always true
-- for a request that has no sequence key or is not wanted. For any other request, the value is false if the sequence could not be locked,
-- or if this request or an earlier one of the same sequence failed to acquire its window key or active key. _batch_sequential enqueues such
-- requests later, so that each sequence's tasks are created in the order of the batch.
-- OUT busy: if p_skip_busy is set, the hashes of the sequence keys that another transaction has locked.
create or replace function pgqueue._take_batch_sequences(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_wanted boolean[], p_with_window uuid[], p_with_key uuid[],
	p_skip_busy boolean, out in_order boolean[], out busy uuid[])
returns record
language plpgsql
volatile
as $$
declare
	v_keys uuid[] := array(
		select case when i.wanted then pgqueue._sequence_id((i.r).sequence_key) end
		from (select unnest(p_requests), unnest(p_wanted)) i (r, wanted));
	v_taken uuid[];
begin
	if p_skip_busy then
		select k.taken, k.busy into v_taken, busy
		from pgqueue._take_free_keys(p_namespace, p_requests, p_ids, v_keys, p_wanted, 'sequence') k;
	else
		perform pgqueue._lock_sequences(p_namespace, v_keys);
	end if;
	in_order := array(
		select i.key is null or bool_and(i.has_keys) over earlier and bool_or(i.locked) over earlier
		from (
			select u.id, u.key, not p_skip_busy or u.id in (select unnest(v_taken)) as locked,
				((u.r).window_hash is null or u.id in (select unnest(p_with_window)))
					and ((u.r).lock_key is null or u.id in (select unnest(p_with_key))) as has_keys
			from (select unnest(p_ids), unnest(v_keys), unnest(p_requests)) u (id, key, r)
			offset 0
		) i
		window earlier as (partition by i.key order by i.id)
		order by i.id);
end
$$;
