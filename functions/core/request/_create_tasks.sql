-- Inserts the tasks of resolved requests (see _resolve), and returns p_receipts with a CREATED receipt for each inserted task. Each array
-- has one element per request.
-- p_ids: the task IDs. p_creates: whether to create the task. If the array is null, all tasks are created.
-- p_reasons: for a task that must wait for its turn in a sequence, the value for its waits_for column, as returned by _append_to_sequences.
create or replace function pgqueue._create_tasks(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_creates boolean[], p_receipts pgqueue.receipt[], p_now timestamptz,
	p_reasons text[] default null)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	-- A claim can resume from where an earlier claim stopped. It then finds the tasks that arrived in between by searching for a recent
	-- timestamp in the task ID or in requeued_at (see _add_arrivals). The search could miss a task whose ID was generated more than 250 ms
	-- before the insert, for example because the batch waited for a lock on a key. Setting requeued_at makes the search find such a task.
	-- p_now will not do for this, because it can be the start of the batch's windows (see _take_batch_keys).
	v_clock constant timestamptz := pgqueue._now();
	v_requeued_at constant timestamptz := case when p_ids[1] < pgqueue._min_id_at(v_clock - interval '250 ms') then v_clock end;
begin
	insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, waits_for, priority, max_attempts, run_after,
		scheduled_at, created_at, lock_key, active_key, payload, metadata, resource_keys, grouped, policy, fairness_key, lane, requeued_at,
		sequence_key, also_waits_for,
		expires_at, requested_at)
	select p_namespace, i.id, i.task_name, coalesce(i.queue, 'default'), 'READY', pgqueue._claimable('READY', coalesce(i.awaits, i.reason)),
		case when i.awaits is not null then pgqueue._group_wait(i.id, i.awaits) else i.reason end, coalesce(i.priority, 0),
		coalesce(i.max_attempts, 10),
		coalesce(i.run_after, pgqueue._add_delay(p_now, i.delay), p_now),
		coalesce(i.scheduled_at, i.run_after, pgqueue._add_delay(p_now, i.delay)),
		p_now, i.lock_key, i.active_key, coalesce(i.payload, 'null'), nullif(i.metadata, 'null'), i.resource_keys, i.grouped, i.policy,
		i.fairness_key, pgqueue._lane(i.fairness_key, (i.run_after > p_now or i.delay > interval '0') is not true), v_requeued_at,
		i.sequence_key, case when i.awaits is not null and i.reason is not null then array[i.reason] end,
		coalesce(i.expires_at, pgqueue._add_delay(greatest(i.run_after, pgqueue._add_delay(p_now, i.delay), p_now), i.expires_after)),
		coalesce(i.requested_at, case when i.on_duplicate = 'LATEST' then p_now end)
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
