-- Inserts the tasks of resolved requests (see _resolve), and returns p_receipts with their CREATED receipts filled in. The arrays have one
-- element per request. p_ids: the task IDs. p_creates: whether to create the task; a null array means all.
-- p_reasons: the wait reason of a task that must wait for its turn in a sequence, as returned by _append_to_sequences.
create or replace function pgqueue._create_tasks(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_creates boolean[], p_receipts pgqueue.receipt[], p_now timestamptz,
	p_reasons text[] default null)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	-- A claim that starts from a saved position finds newly arrived tasks through the timestamp in their IDs, or through requeued_at (see
	-- _add_arrivals). It could miss tasks whose IDs were generated more than 250 ms ago, as when the batch has waited for a key. So set
	-- requeued_at in that case.
	v_requeued_at constant timestamptz := case when p_ids[1] < pgqueue._min_id_at(p_now - interval '250 ms') then p_now end;
begin
	insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, waits_for, priority, max_attempts, run_after,
		scheduled_at, created_at, lock_key, active_key, payload, metadata, resource_keys, grouped, policy, fairness_key, lane, requeued_at,
		sequence_key, also_waits_for,
		expires_at)
	select p_namespace, i.id, i.task_name, coalesce(i.queue, 'default'), 'READY', pgqueue._claimable('READY', coalesce(i.awaits, i.reason)),
		case when i.awaits is not null then pgqueue._group_wait(i.id, i.awaits) else i.reason end, coalesce(i.priority, 0),
		coalesce(i.max_attempts, 10),
		coalesce(i.run_after, pgqueue._add_delay(p_now, i.delay), p_now),
		coalesce(i.scheduled_at, i.run_after, pgqueue._add_delay(p_now, i.delay)),
		p_now, i.lock_key, i.active_key, coalesce(i.payload, 'null'), nullif(i.metadata, 'null'), i.resource_keys, i.grouped, i.policy,
		i.fairness_key, pgqueue._lane(i.fairness_key, (i.run_after > p_now or i.delay > interval '0') is not true), v_requeued_at,
		i.sequence_key, case when i.awaits is not null and i.reason is not null then array[i.reason] end,
		coalesce(i.expires_at, pgqueue._add_delay(greatest(i.run_after, pgqueue._add_delay(p_now, i.delay), p_now), i.expires_after))
	from rows from (unnest(p_ids, p_creates, p_reasons), unnest(p_requests)) i (id, creates, reason)
	where i.creates is not false;
	return array(
		select case when i.creates is false then i.receipt else
			row((i.r).ordinal, i.id, 'CREATED', null, false, coalesce((i.r).queue, 'default'), 'READY', coalesce((i.r).priority, 0),
				coalesce((i.r).run_after, pgqueue._add_delay(p_now, (i.r).delay), p_now), 0, p_now, null, null, null, null,
				null)::pgqueue.receipt end
		from (select unnest(p_ids), unnest(p_creates), unnest(p_requests), unnest(p_receipts)) i (id, creates, r, receipt));
end
$$;
