-- Enqueues a batch with the same results as one request after another, and returns the receipts in order. p_wait: whether to wait for keys
-- that other transactions have locked. p_continue: return rejections in the receipts, instead of raising the first one.
--
-- 1. _batch_duplicates fills in the receipts of the requests that write nothing.
-- 2. _take_batch_keys locks the keys of the remaining requests, in the lock order. This is the only step that waits for keys.
-- 3. _create_tasks inserts a task for each request that got all its keys. A task with a sequence key is appended to its sequence.
-- 4. The requests that are left change an existing task or depend on an earlier request. _batch_replacements and a second call of
--    _batch_duplicates handle what they can in bulk, and _batch_sequential enqueues the rest one by one.
--
-- If step 2 times out on a key, the batch starts again, skips the locked keys and rejects their requests. With p_wait and without
-- p_continue, it raises a race error instead. A serialization failure or unique violation causes the restart regardless of p_wait and
-- p_continue. If the second try fails too, each request is passed to _enqueue, which does not wait and rejects only the requests that have
-- a conflict.
create or replace function pgqueue._batch(p_namespace text, p_requests pgqueue._request[], p_wait boolean, p_continue boolean)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	-- Above READ COMMITTED, a key's holder may be returned for a duplicate request only if it has not changed since the snapshot. Only
	-- _enqueue checks that, so the batch then leaves duplicates to _enqueue.
	v_fixed_snapshot constant boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	-- The lock_timeout, in milliseconds, for wait => false and for the plain insert of new keys below. It is long enough to wait for a
	-- transaction that is already committing. With wait => false, it grows after each timeout on a lock other than a key's.
	v_timeout_ms integer := 10;
	v_prefix bytea;
	v_start integer;
	v_ids uuid[];
	v_lock_keys uuid[];
	v_windows uuid[];
	v_sequenced boolean;
	v_reasons text[];
	v_error_receipts pgqueue.receipt[];
	v_receipts pgqueue.receipt[];
	v_policies bytea[];
	v_grouped boolean;
	v_create boolean := true;
	v_creates boolean[];
	v_busy uuid[];
	v_all_new boolean;
	v_skip_busy boolean := false;
	v_error text;
	v_now timestamptz;
	v_context text;
begin
	p_requests := pgqueue._resolve_all(p_namespace, p_requests);
	-- The batch's task IDs share 12 bytes and count up in the last 4, so that tasks due at the same time are claimed in the order of the
	-- batch. The counter starts at a random value, because people tell tasks apart by the ends of their IDs.
	v_prefix := substring(uuid_send(pgqueue._new_id(pgqueue._now())) for 12);
	v_start := get_byte(v_prefix, 9) << 22 | get_byte(v_prefix, 10) << 14 | get_byte(v_prefix, 11) << 6;
	select array_agg(encode(v_prefix || int4send(v_start + i.ordinal), 'hex')::uuid), array_agg(i.lock_key),
		case when count(i.window_hash) > 0 then array_agg(i.window_hash) end,
		case when count(i.refusal) > 0 then array_agg(pgqueue._with_ordinal(i.refusal, i.ordinal)) end, bool_or(i.grouped),
		count(i.sequence_key) > 0
	into v_ids, v_lock_keys, v_windows, v_error_receipts, v_grouped, v_sequenced
	from (
		select (u.r).ordinal, (u.r).lock_key, (u.r).window_hash, (u.r).refusal, (u.r).grouped, (u.r).sequence_key
		from (select unnest(p_requests)) u (r)
		offset 0
	) i;
	-- Without p_continue, the error of the first rejected request is raised. Raise an invalid request's error now, unless the batch has
	-- window keys: an earlier request could then still be rejected for a window conflict.
	if v_error_receipts is not null and v_windows is null and not p_continue then
		perform pgqueue._raise_item(v_error_receipts);
	elsif v_fixed_snapshot then
		-- With window keys or LATEST, create no tasks in step 3, and leave every request to _enqueue in step 4. Otherwise the checks that
		-- _enqueue makes for one request could see the task of a later request, or miss a change since the snapshot.
		v_create := v_windows is null and not exists (select from unnest(p_requests) r where r.on_duplicate = 'LATEST');
	end if;

	-- Most batches have only new keys, and a plain insert of those is cheaper than looking them up first. The insert is rolled back if a
	-- key exists or if it has to wait, because a duplicate request must not wait for a transaction that is completing the key's holder. The
	-- loop then repeats with the four steps in the function's header. Citus never gets this fast path: it would run the insert as COPY,
	-- which hides the error's code.
	v_all_new := v_windows is null and v_error_receipts is null and not v_fixed_snapshot and not v_sequenced
		and current_setting('citus.version', true) is null;
	if v_all_new and v_lock_keys[1] is not null then
		perform from pgqueue.unique_lock l where l.namespace = p_namespace and l.key between v_lock_keys[1] and v_lock_keys[1]
		order by l.key desc limit 1;
		v_all_new := not found;
	end if;
	while not pg_is_in_recovery() loop
		-- Take the keys in this subtransaction, not in a nested one. Once a nested subtransaction has ended, sessions that wait for its
		-- rows wait for the top-level transaction, and would keep waiting even if this block rolls back.
		begin
			if v_all_new or not p_wait then
				perform pgqueue._swap_lock_timeout(v_timeout_ms || 'ms');
			end if;
			if v_all_new then
				insert into pgqueue.unique_lock (namespace, key, task_id)
				select p_namespace, i.key, i.id from (select unnest(v_lock_keys), unnest(v_ids)) i (key, id)
				where i.key is not null order by i.key;
			else
				select d.* into v_receipts, v_policies
				from pgqueue._batch_duplicates(p_namespace, p_requests, v_lock_keys, v_windows, v_error_receipts, null) d;
				select k.creates, k.busy into v_creates, v_busy
				from pgqueue._take_batch_keys(p_namespace, p_requests, v_ids, v_lock_keys, v_windows, v_receipts, v_create, v_skip_busy,
					v_sequenced) k;
				if v_fixed_snapshot then
					v_receipts := v_error_receipts;
				elsif v_grouped then -- existing tasks that join a group must not be deleted before this transaction ends
					if not pgqueue._pin_tasks(p_namespace, array(
							select (i.receipt).task_id from (select unnest(p_requests), unnest(v_receipts)) i (r, receipt)
							where (i.r).grouped and (i.receipt).status is not null)) then
						raise sqlstate 'PQP01';
					end if;
				end if;
			end if;
			if v_all_new or not p_wait then
				perform pgqueue._swap_lock_timeout(v_lock_timeout);
			end if;
			-- Read the clock only now, because the new tasks must be dated after any tasks that held their keys while the batch waited.
			v_now := pgqueue._now();
			if v_all_new or true = any (v_creates) then
				if v_sequenced then
					v_reasons := pgqueue._append_to_sequences(p_namespace, array(
						select case when i.creates then (i.r).sequence_key end
						from (select unnest(p_requests), unnest(v_creates)) i (r, creates)), v_ids);
				end if;
				v_receipts := pgqueue._create_tasks(p_namespace, p_requests, v_ids, v_creates, v_receipts, v_now, v_reasons);
			end if;
			exit;
		exception when sqlstate 'PQP01' then
			continue; -- an existing task was deleted before _pin_tasks could lock it, so look up the keys again
		when lock_not_available or serialization_failure or unique_violation then
			get stacked diagnostics v_context = pg_exception_context;
			v_receipts := v_error_receipts;
			v_now := null;
			if v_all_new then
				v_all_new := false;
			elsif sqlstate = '55P03' and not pgqueue._waited_for_row(v_context) then
				if p_wait or v_timeout_ms * interval '1 millisecond' >= nullif(v_lock_timeout, '0')::interval then
					raise;
				end if;
				v_timeout_ms := least(4 * v_timeout_ms, 1000);
			elsif sqlstate = '55P03' and p_wait and not p_continue then
				perform pgqueue._raise(pgqueue._race_error('lock_timeout', null, null, sqlerrm));
			else
				exit when v_skip_busy;
				v_skip_busy := true;
				v_error := case when sqlstate = '55P03' then sqlerrm end;
				p_wait := false;
				v_timeout_ms := 1;
			end if;
		end;
	end loop;
	if v_all_new and v_now is not null then
		return v_receipts;
	end if;

	v_receipts := coalesce(v_receipts, array_fill(null::pgqueue.receipt, array[cardinality(p_requests)]));
	if v_now is not null and not v_fixed_snapshot and array_position(v_receipts, null) is not null then
		if v_busy is null then
			v_receipts := pgqueue._batch_replacements(p_namespace, p_requests, v_ids, v_receipts);
		end if;
		if array_position(v_receipts, null) is not null and v_grouped is not true then
			-- In a batch for a group, the remaining duplicates go through _enqueue instead, which locks their tasks against deletion.
			select d.* into v_receipts, v_policies
			from pgqueue._batch_duplicates(p_namespace, p_requests, v_lock_keys, v_windows, v_receipts, v_policies) d;
		end if;
	end if;
	if v_windows is not null or array_position(v_receipts, null) is not null then
		v_receipts := pgqueue._batch_sequential(p_namespace, p_requests, v_ids, v_windows, v_receipts, v_policies, v_now, v_busy, v_error,
			p_wait and not v_fixed_snapshot, p_continue);
	end if;
	if not p_continue then
		perform pgqueue._raise_item(v_receipts);
	end if;
	return v_receipts;
end
$$;
