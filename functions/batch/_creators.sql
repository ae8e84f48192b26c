-- For each item of a batch, whether it has reserved all its keys and so creates a task. Returns null if creating those tasks first could change
-- another item's answer, or if another item has to write: the items must then run in order.
-- p_taken_windows and p_taken_ids: the results of _take_windows and _take_keys.
create or replace function pgqueue._creators(
	p_requests pgqueue._request[], p_ids uuid[], p_windows uuid[], p_lock_keys uuid[], p_taken_windows uuid[], p_taken_ids uuid[])
returns boolean[]
language plpgsql
immutable
as $$
begin
	return (
		select array_agg(c.creates order by o.id)
		from (
			select i.id, i.window_hash, i.lock_key, (i.refusal).error_code is not null as refused, i.on_duplicate is not distinct from 'LATEST' as latest,
				(i.window_hash in (select k from unnest(p_taken_windows) k)) is true and row_number() over (partition by i.window_hash order by i.id) = 1 as has_window,
				i.id in (select k from unnest(p_taken_ids) k) as has_key, row_number() over (partition by i.lock_key order by i.id) = 1 as first_with_key
			from rows from (unnest(p_ids, p_windows, p_lock_keys), unnest(p_requests)) i (id, window_hash, lock_key)
		) o
		cross join lateral (
			select not o.refused and (o.window_hash is null or o.has_window) and (o.lock_key is null or o.has_key and o.first_with_key) as creates) c
		having bool_and(c.creates or not (o.has_window or o.has_key or o.latest)));
end
$$;
