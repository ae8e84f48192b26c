-- Like _holder, for many keys in one statement: one row for each element of p_keys, in order. task_id is null for a key without a row.
create or replace function pgqueue._holders(p_namespace text, p_keys uuid[])
returns table (ordinal integer, key uuid, task_id uuid, pending boolean, receipt pgqueue.receipt)
language sql
stable
as $$
select k.ordinal::integer, k.key, l.task_id, (t.status in ('READY', 'RUNNING')) is true,
	row(k.ordinal, l.task_id, 'REUSED', 'ACTIVE', false, t.queue, t.status, t.priority, t.run_after, t.attempt, t.created_at, null, null, null, null, null)::pgqueue.receipt
from unnest(p_keys) with ordinality k (key, ordinal)
left join (
	lateral (select u.task_id from pgqueue.unique_lock u where u.namespace = p_namespace and u.key = k.key limit 1) l
	left join lateral (
		select h.queue, h.status, h.priority, h.run_after, h.attempt, h.created_at from pgqueue.task_live h where h.namespace = p_namespace and h.id = l.task_id limit 1
	) t on true
) on true
$$;
