-- Like _enqueue_respelled, for a batch. Returns the requests with their own spelling of each key that the batch has acquired in another.
-- All results are null if there is no such key. p_ids: the requests' task IDs. p_with_window, p_with_key: see _take_batch_keys.
create or replace function pgqueue._batch_own_spellings(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_with_window uuid[], p_with_key uuid[],
	out requests pgqueue._request[], out lock_keys uuid[], out windows uuid[])
returns record
language plpgsql
stable
as $$
declare
	v_free uuid[];
	r pgqueue._request;
begin
	select array_agg((i.r).lock_key) filter (where (i.r).own_spellings[1] is not null and i.id in (select unnest(p_with_key)))
		|| array_agg((i.r).window_hash) filter (where (i.r).own_spellings[2] is not null and i.id in (select unnest(p_with_window)))
	into v_free
	from (select unnest(p_requests), unnest(p_ids)) i (r, id);
	if v_free is null then
		return;
	end if;
	foreach r in array p_requests loop
		if r.own_spellings is not null then
			r := pgqueue._with_spellings(p_namespace, r, array[case when r.lock_key = any (v_free) then r.own_spellings[1] end,
				case when r.window_hash = any (v_free) then r.own_spellings[2] end]);
		end if;
		requests := array_append(requests, r);
		lock_keys := array_append(lock_keys, r.lock_key);
		windows := array_append(windows, r.window_hash);
	end loop;
	windows := case when array_remove(windows, null) <> '{}' then windows end;
end
$$;
