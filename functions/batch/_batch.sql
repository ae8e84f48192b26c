-- Enqueues a batch with the same results as one request after another, and returns the receipts in order.
--
-- 1. _batch_duplicates gives their receipts to the requests that write nothing.
-- 2. _take_batch_keys locks every key of the others, in the lock order. This is the only step that waits for keys.
-- 3. _create_tasks inserts the tasks of those that got their keys.
-- 4. What remains changes an existing task or depends on an earlier request. Replacements and duplicates are again handled together, and
--    the rest go through _enqueue in order.
--
-- If step 2 meets a key that the caller does not wait for, the batch starts again, skips such keys and refuses their requests. After any
-- other obstacle, every request goes through _enqueue without waiting, which reports it for the requests that it concerns.
create or replace function pgqueue._batch(p_namespace text, p_requests pgqueue._request[], p_wait boolean, p_continue boolean)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	-- Above READ COMMITTED a duplicate must probe its holder, which only _enqueue does.
	v_snapshot constant boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	-- For waits that must be short, in milliseconds: enough for a transaction that is just committing. It grows if the lock was not a key's.
	v_patience integer := 10;
	-- IDs share 12 bytes and count up in the last 4, so that tasks due at the same time are claimed in the order of the batch. The counter
	-- starts at random, because people tell tasks apart by the ends of their IDs.
	v_prefix constant bytea := substring(uuid_send(pgqueue._new_id(pgqueue._now())) for 12);
	v_start constant integer := get_byte(v_prefix, 9) << 22 | get_byte(v_prefix, 10) << 14 | get_byte(v_prefix, 11) << 6;
	v_ids uuid[];
	v_lock_keys uuid[];
	v_windows uuid[];
	v_refusals pgqueue.receipt[];
	v_receipts pgqueue.receipt[];
	v_creates boolean[];
	v_busy uuid[];
	v_all_new boolean;
	v_skip_busy boolean := false;
	v_error text;
	v_now timestamptz;
	v_context text;
	v_n integer;
	r pgqueue._request;
begin
	p_requests := pgqueue._resolve_all(p_namespace, p_requests);
	select array_agg(encode(v_prefix || int4send(v_start + i.ordinal), 'hex')::uuid), array_agg(i.lock_key),
		case when count(i.window_hash) > 0 then array_agg(i.window_hash) end,
		case when count(i.refusal) > 0 then array_agg(pgqueue._numbered(i.refusal, i.ordinal)) end
	into v_ids, v_lock_keys, v_windows, v_refusals
	from (select (u.r).ordinal, (u.r).lock_key, (u.r).window_hash, (u.r).refusal from (select unnest(p_requests)) u (r) offset 0) i;
	if v_refusals is not null and v_windows is null and not p_continue then -- no earlier request can conflict
		perform pgqueue._raise_item(v_refusals);
	end if;

	-- Most batches have only new keys, and a plain insert of those is cheaper than looking first. It is rolled back if a key exists, or if
	-- it has to wait: a duplicate must not wait for the transaction that is completing its holder. Citus would run it as COPY, which hides
	-- the error's code.
	v_all_new := v_windows is null and v_refusals is null and not v_snapshot and current_setting('citus.version', true) is null;
	if v_all_new and v_lock_keys[1] is not null then
		perform from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_lock_keys[1];
		v_all_new := not found;
	end if;
	while not pg_is_in_recovery() loop
		-- A batch that may wait takes keys in this subtransaction, not in a nested one, whose waiters would go on waiting after a rollback.
		begin
			if v_all_new or not p_wait then
				perform pgqueue._swap_lock_timeout(v_patience || 'ms');
			end if;
			if v_all_new then
				insert into pgqueue.unique_lock (namespace, key, task_id)
				select p_namespace, i.key, i.id from (select unnest(v_lock_keys), unnest(v_ids)) i (key, id) where i.key is not null order by i.key;
			else
				v_receipts := pgqueue._batch_duplicates(p_namespace, p_requests, v_lock_keys, v_windows, v_refusals, not v_snapshot);
				select k.creates, k.busy into v_creates, v_busy
				from pgqueue._take_batch_keys(p_namespace, p_requests, v_ids, v_lock_keys, v_windows, v_receipts, v_skip_busy) k;
				v_receipts := case when v_snapshot then v_refusals else v_receipts end;
			end if;
			if v_all_new or not p_wait then
				perform pgqueue._swap_lock_timeout(v_lock_timeout);
			end if;
			-- Until now other tasks may have had the keys, and the new ones must be dated after them.
			v_now := pgqueue._now();
			if v_all_new or true = any (v_creates) then
				v_receipts := pgqueue._create_tasks(p_namespace, p_requests, v_ids, v_creates, v_receipts, v_now);
			end if;
			exit;
		exception when lock_not_available or serialization_failure or unique_violation then
			get stacked diagnostics v_context = pg_exception_context;
			v_receipts := v_refusals;
			v_now := null;
			if v_all_new then
				v_all_new := false;
			elsif sqlstate = '55P03' and not pgqueue._waited_for_row(v_context) then
				if p_wait or v_patience * interval '1 millisecond' >= nullif(v_lock_timeout, '0')::interval then
					raise;
				end if;
				v_patience := least(4 * v_patience, 1000);
			elsif sqlstate = '55P03' and p_wait and not p_continue then
				perform pgqueue._raise(pgqueue._race('lock_timeout', null, null, sqlerrm));
			else
				exit when v_skip_busy;
				v_skip_busy := true;
				v_error := case when sqlstate = '55P03' then sqlerrm end;
				p_wait := false;
				v_patience := 1;
			end if;
		end;
	end loop;
	if v_all_new and v_now is not null then
		return v_receipts;
	end if;

	v_receipts := coalesce(v_receipts, array_fill(null::pgqueue.receipt, array[cardinality(p_requests)]));
	if v_now is not null and not v_snapshot and array_position(v_receipts, null) is not null then
		if v_busy is null then
			v_receipts := pgqueue._batch_replacements(p_namespace, p_requests, v_ids, v_receipts);
		end if;
		if array_position(v_receipts, null) is not null then
			v_receipts := pgqueue._batch_duplicates(p_namespace, p_requests, v_lock_keys, v_windows, v_receipts, true);
		end if;
	end if;
	foreach v_n in array array_positions(v_receipts, null) loop
		r := p_requests[v_n];
		r.resolved := true;
		r.task_id := case when v_now is not null then v_ids[v_n] end;
		r.batch_time := v_now;
		v_receipts[v_n] := pgqueue._numbered(case
			when v_busy && array[r.window_hash, r.lock_key] then pgqueue._race('busy', r.task_name, r.active_key, v_error)
			else pgqueue._enqueue(p_namespace, r, p_wait and not v_snapshot)
		end, v_n);
		exit when not p_continue and (v_receipts[v_n]).error_code is not null;
	end loop;
	if not p_continue then
		perform pgqueue._raise_item(v_receipts);
	end if;
	return v_receipts;
end
$$;
