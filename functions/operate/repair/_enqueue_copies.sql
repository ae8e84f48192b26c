-- Implements copy_task and replace_originals. It enqueues the resolved p_requests, links each new task to its element of p_task_ids, which
-- the caller has locked, and returns the receipts and the queues to notify. If a receipt has an error, the caller must raise it.
-- p_replace: whether to end the originals first, and pass on what the table in docs/reference/copies.md lists.
-- p_items: see _on_enqueued. The other parameters are only for a single copy. p_hash: the hash of its arguments. p_target_id: see
-- _meet_holders. p_join_groups: see _end_originals.
-- Previews repeat these rules in internal/ops/waitgraph/rehearsal.go. Change both: TestRepairModel compares them.
create or replace function pgqueue._enqueue_copies(
	p_namespace text, p_task_ids uuid[], p_requests pgqueue._request[], p_replace boolean, p_now timestamptz, p_items jsonb default null,
	p_hash bytea default null, p_target_id uuid default null, p_join_groups boolean default false,
	out receipts pgqueue.receipt[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_ids constant uuid[] := pgqueue._batch_ids(cardinality(p_requests));
	v_keys constant text[] := array(select case when p_target_id is null then q.sequence_key end from unnest(p_requests) q);
	v_kept boolean[];
	v_task_id uuid;
	v_may_have_run boolean;
	v_sequenced pgqueue._ended_task[];
	v_failures uuid[];
	v_copy pgqueue.receipt;
	v_members pgqueue._membership[];
	v_waits boolean;
	v_waiting pgqueue.receipt[] := '{}'::pgqueue.receipt[];
	r pgqueue._request;
begin
	-- 1. End all originals before any request is enqueued, because it may need the key of another one.
	if p_replace then
		select k.kept, k.overtaken_id into v_kept, v_task_id from pgqueue._kept_positions(p_namespace, p_task_ids, v_keys) k;
		if v_task_id is not null then
			raise exception using errcode = 'PQ009', detail = jsonb_build_object('task_id', v_task_id)::text,
				message = format('invalid state: cannot replace task %s, the next task of its sequence is not replaced, '
					'and would overtake it', v_task_id),
				hint = 'Keep the items of the sequence in order, with one for each task, or replace all its later tasks too.';
		elsif p_join_groups then
			select pgqueue._may_have_run(t.status, t.lease_number) into v_may_have_run
			from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_ids[1];
		end if;
		select e.sequenced, e.woken into v_sequenced, woken from pgqueue._end_originals(p_namespace, p_task_ids,
			case when p_target_id is null then v_ids else array[p_target_id] end, p_join_groups, p_now) e;
		v_failures := pgqueue._failure_tasks_to_await(p_namespace, p_task_ids, array(select q.queue from unnest(p_requests) q));
		foreach r in array p_requests loop
			r.sequence_key := case when v_kept[r.ordinal] is not true then r.sequence_key end; -- or the enqueue would append an entry
			r.awaits := coalesce(r.awaits, case when v_failures[r.ordinal] is not null then 'end' end);
			p_requests[r.ordinal] := r;
		end loop;
	end if;

	-- 2. Keys must be locked before tasks (see "Lock order" in functions/README.md), so this must not wait for them.
	receipts := pgqueue._batch(p_namespace, p_requests, false, true, v_ids);
	if exists (select from unnest(receipts) c where c.error_code is not null) then
		return;
	end if;
	perform pgqueue._on_enqueued(p_namespace, receipts, null, p_items);

	-- 3. Link the tasks. The IDs are equal if LATEST has replaced the original's payload.
	-- Above READ COMMITTED, copy_task misses an identical call that committed after this transaction's snapshot. ON CONFLICT then makes the
	-- insert raise a serialization failure, which the caller can retry, instead of a unique violation.
	insert into pgqueue.task_copy (namespace, original_id, request_hash, copy_id, copied_at, generation)
	select p_namespace, c.original_id, coalesce(p_hash, int4send(c.ordinal) || uuid_send(c.task_id)), c.task_id, p_now,
		case when c.disposition = 'REPLACED' then c.new_id end
	from rows from (unnest(p_task_ids), unnest(v_ids), unnest(receipts)) c (original_id, new_id)
	where c.task_id <> c.original_id and c.disposition <> 'REUSED' and pgqueue._require_primary_key('pgqueue.task_copy')
	on conflict do nothing;
	foreach v_copy in array receipts loop
		v_task_id := p_task_ids[v_copy.ordinal];
		continue when (v_copy.task_id <> v_task_id) is not true;
		if p_replace and v_copy.task_id <> v_ids[v_copy.ordinal] then
			update pgqueue.task_live t set replaced_by = v_copy.task_id, superseded_by = case when p_join_groups then v_copy.task_id end
			where t.namespace = p_namespace and t.id = v_task_id and t.replaced_by = v_ids[v_copy.ordinal];
		end if;
		continue when v_copy.disposition = 'REUSED';
		if v_failures[v_copy.ordinal] is not null then
			v_members := array_append(v_members,
				row(v_copy.task_id, {{ template "need only end" }}, v_failures[v_copy.ordinal])::pgqueue._membership);
		end if;
		v_waits := case when v_kept[v_copy.ordinal] and v_copy.disposition = 'CREATED'
			then pgqueue._take_position(p_namespace, v_task_id, v_copy.task_id, v_keys[v_copy.ordinal]) end;
		if v_waits or v_failures[v_copy.ordinal] is not null or p_join_groups then
			v_waiting := array_append(v_waiting, v_copy);
		end if;
	end loop;
	woken := woken || array(select q from pgqueue._on_ended(p_namespace, v_sequenced) q);
	if v_members is not null then
		v_failures := array(select m.task_id from unnest(v_members) m);
		perform pgqueue._pin_tasks(p_namespace, v_failures);
		perform pgqueue._insert_members(p_namespace, v_members, array_fill(true, array[cardinality(v_members)]));
		woken := woken || (pgqueue._advance_groups(p_namespace, v_failures, array(select m.group_id from unnest(v_members) m), 'RETRY',
			200 * cardinality(v_members))).woken;
	end if;
	if p_join_groups and v_copy.disposition <> 'REUSED' then
		perform pgqueue._transfer_failure_record(p_namespace, v_task_id, v_copy.task_id, v_may_have_run);
		woken := woken || (pgqueue._advance_groups(p_namespace, array[v_task_id, v_copy.task_id], null, 'RETRY', 2147483647)).woken;
	end if;
	foreach v_copy in array v_waiting loop
		continue when pgqueue._untangle_task(p_namespace, v_copy.task_id);
		v_task_id := p_task_ids[v_copy.ordinal];
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot replace task %s, the copy would be behind a task that awaits it', v_task_id),
			detail = jsonb_build_object('task_id', v_task_id, 'cause', 'sequence')::text, hint = 'Give the copy another sequence key.';
	end loop;
	woken := woken || array(
		select q
		from (select c.queue, min(c.run_after) as run_after from unnest(receipts) c where c.disposition <> 'REUSED' group by c.queue) n
		cross join lateral pgqueue._queues_to_notify(p_namespace, n.queue, pgqueue._now(), n.run_after) q);
end
$$;
