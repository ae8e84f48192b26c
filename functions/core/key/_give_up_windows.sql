-- Like _give_up_keys, for the window keys of the requests that have no receipt. Each row's task ID is compared with its request's, because
-- the key may belong to another request of the batch.
create or replace function pgqueue._give_up_windows(p_namespace text, p_ids uuid[], p_windows uuid[], p_receipts pgqueue.receipt[])
returns void
language plpgsql
volatile
as $$
begin
	delete from pgqueue.unique_window w
	where w.namespace = p_namespace and w.ctid = any (array(
		select (
			select u.ctid from pgqueue.unique_window u
			where u.namespace = p_namespace and u.key = i.window_hash and (u.task_id = i.id) is true)
		from (select unnest(p_ids), unnest(p_windows), unnest(p_receipts)) i (id, window_hash, receipt)
		where i.window_hash is not null and (i.receipt).ordinal is null));
end
$$;
