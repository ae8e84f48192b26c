-- _enqueue_own_spellings for a batch. Returns the requests with their own spellings restored if they have acquired their keys in another
-- one, or if they share a key with such a request. p_creates: see _take_batch_keys. All results are null if there are no such requests.
create or replace function pgqueue._batch_own_spellings(
	p_namespace text, p_requests pgqueue._request[], p_creates boolean[],
	out requests pgqueue._request[], out lock_keys uuid[], out windows uuid[])
returns record
language plpgsql
stable
as $$
declare
	v_free uuid[];
	r pgqueue._request;
begin
	select array_agg((i.r).lock_key) || array_agg((i.r).window_hash) into v_free
	from (select unnest(p_requests), unnest(p_creates)) i (r, creates)
	where i.creates and (i.r).own_spellings is not null;
	if v_free is null then
		return;
	end if;
	foreach r in array p_requests loop
		if r.own_spellings is not null and v_free && array[r.lock_key, r.window_hash] then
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
