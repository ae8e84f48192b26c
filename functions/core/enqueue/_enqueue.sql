{{- $columns := `namespace, id, name, queue, status, priority, max_attempts, scheduled_at, created_at, lock_key,
			active_key, payload, metadata, resource_keys, grouped, policy, expires_at, requested_at` }}
{{- $values := `p_namespace, v_id, r.task_name, coalesce(r.queue, 'default'), 'READY', coalesce(r.priority, 0),
			coalesce(r.max_attempts, 10), r.scheduled_at, v_now, r.lock_key, r.active_key, coalesce(r.payload, 'null'),
			nullif(r.metadata, 'null'), r.resource_keys, r.grouped, r.policy, r.expires_at,
			coalesce(r.requested_at, case when r.on_duplicate = 'LATEST' then v_now end)` -}}
-- Enqueues one request and returns its receipt. It validates the request (see _resolve), takes its window key and its active key, locks its
-- sequence, and inserts the task. If either key shows that the request duplicates an existing task, the receipt is for that task instead. A
-- rejection is returned in the receipt, not raised.
-- p_wait: whether to wait for a key that another transaction has locked; null means true.
-- p_guarded: true if _guarded_enqueue has wrapped this call in an exception block.
-- p_fixed_snapshot: set by _guarded_enqueue if the isolation level is above READ COMMITTED, so that reads may be out of date.
--
-- An exception block costs a subtransaction, so this function has none. But if the isolation level is above READ COMMITTED, lock_timeout is
-- set, or p_wait is false, a concurrent transaction can cause a serialization failure or a lock timeout, which must be caught and returned
-- in the receipt. In those cases this function delegates to _guarded_enqueue, which calls it again inside an exception block. On a standby
-- it also delegates to _guarded_enqueue, which raises an error.
--
-- Step 2 must read a key before inserting it, although that read makes unrelated keys conflict at SERIALIZABLE. If the holder has finished
-- since the snapshot, its key's row is gone, and an insert would succeed. A caller whose snapshot shows the work as not done would then
-- enqueue it again, which I3 forbids.
--
-- PL/pgSQL compiles each expression again in every transaction that reaches it, so even a simple expression added here can slow down every
-- enqueue. Measure changes with bench/instructions.
create or replace function pgqueue._enqueue(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean default false, p_fixed_snapshot boolean default false)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	y pgqueue.task_type;
	v_holder record;
	v_expired record;
	v_receipt pgqueue.receipt;
	v_follows uuid;
	v_id_time timestamptz;
	v_now timestamptz;
	v_requeued_at timestamptz;
	v_id uuid;
	v_lane text;
	v_claimable boolean;
	v_waits_for text;
	v_also_waits_for text[];
begin
	-- 1. Resolve the request, and take its window key.
	if not p_guarded and (p_wait is false or current_setting('transaction_isolation') in ('repeatable read', 'serializable')
			or current_setting('lock_timeout') <> '0' or pg_is_in_recovery()) then
		return pgqueue._guarded_enqueue(p_namespace, r, p_wait is not false);
	elsif r.group_id is null and r.resolved is null then
		{{ template "read type into y" "r.task_name" }}
		r := pgqueue._resolve(p_namespace, r, y);
	elsif r.group_id is not null then
		return pgqueue._enqueue_into_group(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
	end if;
	if r.refusal is distinct from null then
		if (r.refusal).error_code is null then
			return pgqueue._enqueue_with_warning(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
		end if;
		return r.refusal;
	elsif r.window_hash is not null or r.own_spellings is not null then
		if r.own_spellings is not null then
			return pgqueue._enqueue_respelled(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
		end if;
		v_id_time := pgqueue._now();
		v_id := coalesce(r.task_id, pgqueue._new_id(v_id_time));
		v_receipt := pgqueue._take_window(p_namespace, r, v_id, p_fixed_snapshot);
		if v_receipt is distinct from null then -- for a row, "is not null" would test every field
			return v_receipt;
		end if;
	end if;

	-- 2. Take the active key, or return its holder. The loop repeats if another transaction changes the key meanwhile.
	while r.lock_key is not null loop
		-- Most keys are new, so check that the key has a row before running the larger query for its holder. Trying the insert first would
		-- make a duplicate wait for an open transaction that has completed the holder.
		{{- /* This finds the same row as "l.key = r.lock_key". If a key is busy, an old snapshot keeps many dead versions of its row.
		"between" with "desc" scans backward, and so usually meets the live version first. See "Old snapshots" in functions/README.md. */}}
		perform l.key from pgqueue.unique_lock l where l.namespace = p_namespace and l.key between r.lock_key and r.lock_key
		order by l.key desc limit 1;
		if not found then
			v_id_time := coalesce(v_id_time, pgqueue._now());
			v_id := coalesce(v_id, r.task_id, pgqueue._new_id(v_id_time));
			insert into pgqueue.unique_lock (namespace, key, task_id)
			values (p_namespace, r.lock_key, case when pgqueue._require_primary_key('pgqueue.unique_lock') then v_id end)
			on conflict do nothing;
			exit when found;
			continue;
		end if;
		select h.* into v_holder from pgqueue._holder(p_namespace, r.lock_key) h;
		continue when not found;
		if v_holder.pending and not p_fixed_snapshot and r.grouped is not true and r.window_hash is null and r.on_duplicate is null
				and v_holder.key_expiry is null then
			return v_holder.receipt; -- an ordinary duplicate, which writes and locks nothing
		end if;
		v_id_time := coalesce(v_id_time, pgqueue._now());
		v_id := coalesce(v_id, r.task_id, pgqueue._new_id(v_id_time));
		if not v_holder.pending then
			exit when pgqueue._transfer_key(p_namespace, r.lock_key, v_holder.task_id, v_id);
		elsif v_holder.key_expiry <= pgqueue._now() then
			v_expired := pgqueue._take_expired_key(p_namespace, r.lock_key, v_holder.task_id, v_id);
			v_follows := v_expired.running;
			exit when v_expired.taken;
		else
			v_receipt := pgqueue._handle_duplicate(p_namespace, r, v_holder.receipt, v_id, p_fixed_snapshot);
			if v_receipt.disposition = 'CREATED' then
				v_follows := v_holder.task_id;
				exit;
			elsif v_receipt is distinct from null then
				return v_receipt;
			end if;
		end if;
	end loop;

	-- 3. Read the clock again for the task's creation time, because this call may have waited for a key. With a time from before the wait,
	-- the new task could appear to have been created while the key's previous holder was still pending.
	--
	-- Generate the ID if there is none yet, or again if it is older than the creation time that it must contain.
	v_now := pgqueue._now();
	if (v_now - v_id_time < {{ template "precision of IDs" }}) is not true then
		if v_id_time is null then
			v_id := coalesce(r.task_id, pgqueue._new_id(v_now));
		else
			v_id := pgqueue._renew_id(p_namespace, r, v_now);
		end if;
	end if;

	-- 4. Work out when the task may start and what it waits for, and insert it.
	if num_nonnulls(r.run_after, r.delay, r.batch_time, r.fairness_key, r.awaits, r.expires_after, v_follows, r.sequence_key) > 0 then
		if num_nonnulls(r.sequence_key, r.awaits, v_follows) > 0 then
			select i.id, i.created_at, pgqueue._claimable('READY', i.waits[1]), i.waits[1], nullif(i.waits[2:], '{}')
			into v_id, v_now, v_claimable, v_waits_for, v_also_waits_for
			from pgqueue._on_inserting(p_namespace, r, v_follows, v_id, v_now) i;
		end if;
		r.run_after := coalesce(r.run_after, pgqueue._add_in_utc(coalesce(r.batch_time, v_now), r.delay));
		r.scheduled_at := coalesce(r.scheduled_at, r.run_after);
		v_lane := pgqueue._lane(r.fairness_key, (r.run_after > v_now) is not true);
		if num_nonnulls(r.batch_time, r.expires_after, r.awaits, v_follows) > 0 then
			r.run_after := coalesce(r.run_after, r.batch_time);
			-- A claim may resume from a saved position in the claim index (see "Positions" in functions/README.md). It then finds the tasks
			-- that have arrived since by the time in their IDs, or by requeued_at (see _add_arrivals). A preassigned ID, as in a batch, was
			-- generated before this insert and may look too old. Set requeued_at for such a task, so that the claim does not miss it.
			v_requeued_at := case when r.task_id is not null then v_now end;
			if r.expires_after is not null then
				r.expires_at := pgqueue._add_delay(greatest(r.run_after, coalesce(r.batch_time, v_now)), r.expires_after);
			end if;
		end if;
		insert into pgqueue.task_live ({{ $columns }},
			run_after, claimable, lane, waits_for, also_waits_for, fairness_key, sequence_key, requeued_at)
		values ({{ $values }},
			coalesce(r.run_after, v_now), v_claimable is not false, coalesce(v_lane, {{ template "unkeyed lane" }}), v_waits_for,
			v_also_waits_for, r.fairness_key, r.sequence_key, v_requeued_at);
	else -- every argument of the insert costs instructions, even if it is null
		insert into pgqueue.task_live ({{ $columns }},
			run_after, claimable, lane)
		values ({{ $values }},
			v_now, true, {{ template "unkeyed lane" }});
		{{- /* The fields are ordinal, task_id, disposition, duplicate_match, policy_drift, queue, status and priority, and on the second
		line run_after, attempt and created_at. The last five nulls are the fields of a rejection: error_code, error_message, error_detail,
		conflicting_task_id and conflicting_holder_id. */}}
		return row(1, v_id, 'CREATED', null, false, coalesce(r.queue, 'default'), 'READY', coalesce(r.priority, 0),
			v_now, 0, v_now, null, null, null, null, null)::pgqueue.receipt;
	end if;
	{{- /* The same fields as in the receipt above. Only run_after differs. */}}
	return row(1, v_id, 'CREATED', null, false, coalesce(r.queue, 'default'), 'READY', coalesce(r.priority, 0),
		coalesce(r.run_after, v_now), 0, v_now, null, null, null, null, null)::pgqueue.receipt;
end
$$;
