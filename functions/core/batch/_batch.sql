-- Enqueues a batch of requests and returns their receipts in order. The results are the same as if the requests were enqueued one by one.
-- p_wait: whether to wait for keys that other transactions have locked.
-- p_continue: whether to return the errors of rejected requests in their receipts, instead of raising the first error.
-- p_ids: if given, the requests are resolved already, and these are their IDs from _batch_ids.
--
-- 1. _batch_duplicates fills in the receipts of the requests that match an existing task and need no write.
-- 2. _take_batch_keys locks the keys of the remaining requests (see "Lock order" in README.md). Only this step waits for keys. Between
--    the window keys and the active keys, it finds the requests whose new window is to be linked to the holder of their active key.
-- 3. _create_tasks inserts a task for each request that acquired all its keys. A task with a sequence key is appended to its sequence.
-- 4. The requests that are left change an existing task or depend on the result of an earlier request. _batch_replacements and a second
--    call of _batch_duplicates handle as many of them as possible in bulk. _batch_sequential then enqueues the others one at a time.
--
-- If step 2 times out waiting for a key, and p_wait is true and p_continue is false, the function raises an error (see _race_error). After
-- any other timeout on a key, a serialization failure or a unique violation, it rolls back steps 1 to 3 and tries again. The second try
-- skips the keys that other transactions have locked, and the requests that need those keys are rejected. If the second try fails too, each
-- request is passed to _enqueue, which does not wait and rejects only the requests that have a conflict.
create or replace function pgqueue._batch(p_namespace text, p_requests pgqueue._request[], p_wait boolean, p_continue boolean,
	p_ids uuid[] default null)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	-- True above READ COMMITTED, where reads can be out of date. A duplicate request may then return the holder of its key only if the
	-- holder has not changed since the transaction's snapshot. _enqueue checks this and the bulk code does not, so at these isolation
	-- levels all duplicate requests are passed to _enqueue.
	v_fixed_snapshot constant boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	-- The lock_timeout, in milliseconds, for calls with p_wait false and for the fast path (see v_all_new below). The initial value is long
	-- enough to wait for a transaction that is already committing. If p_wait is false and the batch times out on a lock that is not a
	-- key's, such as a table lock, it tries again with a longer timeout.
	v_timeout_ms integer := 10;
	v_short_timeout boolean; -- whether v_timeout_ms is in effect
	v_resolved record;
	v_ids alias for p_ids;
	v_lock_keys uuid[];
	v_windows uuid[];
	v_sequenced boolean := false;
	v_respelled boolean;
	v_sequence_waits text[];
	v_error_receipts pgqueue.receipt[];
	v_receipts pgqueue.receipt[];
	v_linkable boolean;
	v_links bytea[];
	v_grouped boolean;
	v_may_create boolean := true;
	v_creates boolean[];
	v_busy uuid[];
	v_with_window uuid[];
	v_with_key uuid[];
	v_all_new boolean;
	v_skip_busy boolean := false;
	v_error text;
	v_now timestamptz;
	v_context text;
begin
	if p_ids is null then
		v_resolved := pgqueue._resolve_all(p_namespace, p_requests);
		v_ids := pgqueue._batch_ids(cardinality(p_requests));
	else
		select p_requests as requests, array(select r.lock_key from unnest(p_requests) r) as lock_keys, false as plain into v_resolved;
	end if;
	p_requests := v_resolved.requests;
	v_lock_keys := v_resolved.lock_keys;
	if not v_resolved.plain then
		select case when count(i.window_hash) > 0 then array_agg(i.window_hash) end,
			case when count(i.refusal) > 0 then array_agg(pgqueue._with_ordinal(i.refusal, i.ordinal)) end, bool_or(i.grouped),
			count(i.sequence_key) > 0, count(i.own_spellings) > 0
		into v_windows, v_error_receipts, v_grouped, v_sequenced, v_respelled
		from (
			select (u.r).ordinal, (u.r).window_hash, (u.r).refusal, (u.r).grouped, (u.r).sequence_key, (u.r).own_spellings
			from (select unnest(p_requests)) u (r)
			offset 0
		) i;
		if v_error_receipts is not null then
			if exists (select from unnest(v_error_receipts) e where e.error_detail ? 'warning') then
				v_resolved := null; -- frees copies that the inner call does not need
				v_error_receipts := null;
				return pgqueue._batch_with_warnings(p_namespace, p_requests, p_wait, p_continue, v_ids);
			-- v_error_receipts has the errors of the requests that failed validation. Unless p_continue is set, the batch must raise the
			-- error of its first rejected request. Without window keys, raise the first validation error now. With window keys it is too
			-- soon, because an earlier request may still be rejected for a conflict on its window key.
			elsif v_windows is null and not p_continue then
				perform pgqueue._raise_item(v_error_receipts);
			end if;
		end if;
	end if;
	v_resolved := null; -- frees a copy of the requests
	if v_fixed_snapshot then
		-- If any request has a window key or on_duplicate = 'LATEST', create no tasks in bulk, and pass every request to _enqueue (step 4
		-- in the header). Creating tasks in bulk first could give wrong results in two ways. First, _enqueue could find that an earlier
		-- request's key is already held by the task of a later request. Second, the bulk code would not notice that another transaction has
		-- deleted a window's row since this transaction's snapshot.
		v_may_create := v_windows is null and not exists (select from unnest(p_requests) r where r.on_duplicate = 'LATEST');
	end if;

	-- v_all_new selects a fast path, which assumes that all active keys are new and inserts them without looking them up first. That is
	-- cheaper, and the assumption holds for most batches. If a key exists, the insert is rolled back, and the loop repeats with the four
	-- steps in the function's header.
	--
	-- The same happens if the insert waits longer than v_timeout_ms. For example, an open transaction that completes a key's holder has
	-- deleted the key's row, which blocks the insert. A duplicate request must not wait for that transaction. Step 1 finds the holder
	-- without waiting.
	--
	-- The fast path is not tried with window keys, sequence keys, respelled keys or invalid requests, above READ COMMITTED, or if the first
	-- request's key already exists. Nor is it tried on Citus, which would run the insert as COPY and so hide the SQLSTATE that the
	-- exception handler needs.
	v_all_new := v_windows is null and v_error_receipts is null and not v_fixed_snapshot and not v_sequenced and v_respelled is not true
		and current_setting('citus.version', true) is null;
	if v_all_new and v_lock_keys[1] is not null then
		perform from pgqueue.unique_lock l where l.namespace = p_namespace and l.key between v_lock_keys[1] and v_lock_keys[1]
		order by l.key desc limit 1;
		v_all_new := not found;
	end if;
	while not pg_is_in_recovery() loop
		-- This block runs as a subtransaction, and rolling it back must unblock the sessions that wait for the keys it locked. So do not
		-- lock the keys in a nested subtransaction. After a nested subtransaction ends, PostgreSQL makes sessions that need its rows wait
		-- for the top-level transaction, and rolling back this block would not unblock them.
		begin
			v_short_timeout := v_all_new or not (p_wait or v_skip_busy); -- _take_free_keys sets its own
			if v_short_timeout then
				perform pgqueue._swap_lock_timeout(v_timeout_ms || 'ms');
			end if;
			if v_all_new then
				perform pgqueue._insert_keys(p_namespace, v_ids, v_lock_keys);
			else
				select d.receipts, d.linkable into v_receipts, v_linkable
				from pgqueue._batch_duplicates(p_namespace, p_requests, v_ids, v_lock_keys, v_windows, v_error_receipts) d;
				select k.* into v_receipts, v_creates, v_busy, v_now, v_with_window, v_with_key
				from pgqueue._take_batch_keys(p_namespace, p_requests, v_ids, v_lock_keys, v_windows, v_receipts, v_linkable, v_may_create,
					v_skip_busy, v_sequenced, v_fixed_snapshot) k;
				if v_respelled then
					v_resolved := pgqueue._batch_own_spellings(p_namespace, p_requests, v_ids, v_with_window, v_with_key);
					if v_resolved.requests is not null then
						p_requests := v_resolved.requests;
						v_lock_keys := v_resolved.lock_keys;
						v_windows := v_resolved.windows;
						raise sqlstate 'PQP01';
					end if;
				end if;
				if v_fixed_snapshot then
					v_receipts := v_error_receipts;
				elsif v_grouped then -- existing tasks that join a group must not be deleted before this transaction ends
					if v_skip_busy then
						v_short_timeout := true;
						perform pgqueue._swap_lock_timeout(v_timeout_ms || 'ms');
					end if;
					if not pgqueue._pin_tasks(p_namespace, array(
							select (i.receipt).task_id from (select unnest(p_requests), unnest(v_receipts)) i (r, receipt)
							where (i.r).grouped and (i.receipt).status is not null)) then
						raise sqlstate 'PQP01';
					end if;
				end if;
			end if;
			if v_short_timeout then
				perform pgqueue._swap_lock_timeout(v_lock_timeout);
			end if;
			-- Read the clock only after locking the keys. While the batch waited for a key, another transaction may have created a task
			-- with that key. The batch's task must have a later creation time than that task. With windows, _take_batch_keys has chosen it.
			v_now := coalesce(v_now, pgqueue._now());
			if v_all_new or true = any (v_creates) then
				if v_sequenced then
					v_sequence_waits := pgqueue._append_to_sequences(p_namespace, array(
						select case when i.creates then (i.r).sequence_key end
						from (select unnest(p_requests), unnest(v_creates)) i (r, creates)), v_ids);
				end if;
				v_receipts := pgqueue._create_tasks(p_namespace, p_requests, v_ids, v_creates, v_receipts, v_now, v_sequence_waits);
			end if;
			exit;
		exception when sqlstate 'PQP01' then
			continue; -- a key's spelling has changed, or a task was deleted before _pin_tasks could lock it, so look up the keys again
		when lock_not_available or serialization_failure or unique_violation then
			get stacked diagnostics v_context = pg_exception_context;
			v_receipts := v_error_receipts;
			v_now := null;
			if v_all_new then
				v_all_new := false;
			elsif sqlstate = '55P03' and not pgqueue._waited_for_row(v_context,
					(case when v_short_timeout then v_timeout_ms || 'ms' else v_lock_timeout end)::interval) then
				if not v_short_timeout or v_timeout_ms * interval '1 millisecond' >= nullif(v_lock_timeout, '0')::interval then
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
			-- Look for duplicates again, because a request may duplicate a task that this batch has just created. Skip this if any request
			-- adds its task to a group (v_grouped). An existing task that joins a group must be locked so that it cannot be deleted, and
			-- _batch_duplicates takes no locks. The remaining requests then go through _batch_sequential to _enqueue, which takes that
			-- lock.
			select d.receipts, d.links into v_receipts, v_links
			from pgqueue._batch_duplicates(p_namespace, p_requests, v_ids, v_lock_keys, v_windows, v_receipts) d;
			if v_links is not null then
				perform pgqueue._link_windows(p_namespace, p_requests, v_receipts, v_links);
			end if;
		end if;
	end if;
	if array_position(v_receipts, null) is not null then
		v_receipts := pgqueue._batch_sequential(p_namespace, p_requests, v_ids, v_windows, v_receipts, v_now, v_busy, v_error,
			p_wait and not v_fixed_snapshot, p_continue);
	end if;
	if not p_continue then
		perform pgqueue._raise_item(v_receipts);
	end if;
	if {{ template "standby is synchronous" }} then
		perform pgqueue._await_standby_on_commit(p_namespace)
		where not exists (select from unnest(v_receipts) r where r.disposition = 'CREATED');
	end if;
	return v_receipts;
end
$$;
