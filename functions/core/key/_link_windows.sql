-- Points the window keys of a batch's requests to the holders of their active keys, and starts those windows now. The batch must have
-- acquired the window keys. p_receipts, p_links: the results of _batch_duplicates, with one element per request.
create or replace function pgqueue._link_windows(
	p_namespace text, p_requests pgqueue._request[], p_receipts pgqueue.receipt[], p_links bytea[])
returns void
language plpgsql
volatile
as $$
declare
	v_now constant timestamptz := pgqueue._now();
begin
	with linked as materialized (
		select k.row_id, (i.receipt).task_id, i.policy_hash, pgqueue._add_delay(v_now, (i.r).window_length) as expires_at
		from (select unnest(p_requests), unnest(p_receipts), unnest(p_links)) i (r, receipt, policy_hash)
		cross join lateral (
			select u.ctid as row_id from pgqueue.unique_window u where u.namespace = p_namespace and u.key = (i.r).window_hash limit 1
		) k
		where i.policy_hash is not null
	)
	update pgqueue.unique_window w
	set task_id = l.task_id, policy_hash = l.policy_hash, accepted_at = v_now, expires_at = l.expires_at
	from linked l
	where w.namespace = p_namespace and w.ctid = l.row_id;
end
$$;
