-- Inserts the tasks of a batch and returns their receipts. p_wanted: true for each item that has no answer yet. p_taken: the ids that got their
-- keys; an item that wanted a key and did not get it is left out.
create or replace function pgqueue._create_tasks(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_lock_keys uuid[], p_wanted boolean[], p_taken uuid[], p_now timestamptz)
returns setof pgqueue.receipt
language plpgsql
volatile
as $$
declare
	v_first bytea := uuid_send(p_ids[1]);
	v_before integer := (get_byte(v_first, 13) << 16 | get_byte(v_first, 14) << 8 | get_byte(v_first, 15)) - 1;
begin
	return query
	with created as (
		insert into pgqueue.task_live as t (namespace, id, name, queue, status, claimable, waits_for, priority, max_attempts, run_after, scheduled_at, created_at,
			lock_key, active_key, payload, metadata, resource_keys, grouped, policy, fairness_key, lane)
		select p_namespace, i.id, i.task_name, coalesce(i.queue, 'default'), 'READY', pgqueue._claimable('READY', i.awaits),
			case when i.awaits is not null then pgqueue._group_wait(i.id, i.awaits) end, coalesce(i.priority, 0),
			coalesce(i.max_attempts, 10), coalesce(i.run_after, pgqueue._later(p_now, i.delay), p_now),
			coalesce(i.scheduled_at, i.run_after, pgqueue._later(p_now, i.delay)), p_now,
			i.lock_key, i.active_key, coalesce(i.payload, 'null'), nullif(i.metadata, 'null'), i.resource_keys, i.grouped,
			case when num_nonnulls(i.backoff, i.max_backoff, i.timeout, i.lease) > 0 then pgqueue._policy(i.backoff, i.max_backoff, i.timeout, i.lease) end,
			i.fairness_key, pgqueue._lane(i.fairness_key, (i.run_after > p_now or i.delay > interval '0') is not true)
		from rows from (unnest(p_ids, p_lock_keys, p_wanted), unnest(p_requests)) i (id, lock_key, wanted)
		where i.wanted and (cardinality(p_taken) = cardinality(p_ids) or i.lock_key is null or i.id in (select k.id from unnest(p_taken) k (id)))
		returning t.id, t.queue, t.priority, t.run_after
	)
	-- Ids count the items, see _batch_look.
	select (get_byte(uuid_send(c.id), 13) << 16 | get_byte(uuid_send(c.id), 14) << 8 | get_byte(uuid_send(c.id), 15)) - v_before & 16777215,
		c.id, 'CREATED'::pgqueue.disposition, null::pgqueue.duplicate_match, false,
		c.queue::text, 'READY'::pgqueue.task_status, c.priority::integer, c.run_after, 0, p_now, null::text, null::text, null::jsonb, null::uuid, null::uuid
	from created c;
end
$$;
