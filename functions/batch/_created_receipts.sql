-- The receipts of the tasks that _batch_plain has created. p_held: true for the items that were duplicates.
create or replace function pgqueue._created_receipts(p_ids uuid[], p_held boolean[], p_queues text[], p_priorities integer[], p_now timestamptz)
returns setof pgqueue.receipt
language sql
stable
parallel safe
as $$
select i.ordinal, i.id, 'CREATED'::pgqueue.disposition, null::pgqueue.duplicate_match, false, coalesce(i.queue, 'default'), 'READY'::pgqueue.task_status,
	coalesce(i.priority, 0), p_now, 0, p_now, null::text, null::text, null::jsonb, null::uuid, null::uuid
from (select generate_series(1, cardinality(p_ids)), unnest(p_ids), unnest(p_held), unnest(p_queues), unnest(p_priorities)) i (ordinal, id, held, queue, priority)
where i.held is not true
$$;
