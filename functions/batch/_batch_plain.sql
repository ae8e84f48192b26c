-- Enqueues a batch that has nothing rare in it (_plain), straight from its arrays: no request is built, and no key is looked at that nobody has. Null, and
-- nothing written, when some request needs a closer look: _batch takes all.
--
-- Most batches have only new keys, so it inserts them without a look. When somebody has one of them, that insert is rolled back, and the second one leaves out
-- those that pending tasks hold. A batch that begins with such a key usually has more of them: it looks at once.
--
-- If every task is new it returns ids and created_at, for _created_receipts, and otherwise receipts. Arrays are unnested in select lists, where they
-- stream: in FROM, each would be copied first.
create or replace function pgqueue._batch_plain(
	p_namespace text, p_task_names text[], p_payloads jsonb, p_queues text[], p_priorities integer[], p_active_keys text[], p_max_attempts integer[],
	p_metadata jsonb, p_wait boolean, out ids uuid[], out created_at timestamptz, out receipts pgqueue.receipt[])
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_now timestamptz := pgqueue._now();
	v_id bytea := substring(uuid_send(pgqueue._new_id(v_now)) for 12);
	v_before integer := get_byte(v_id, 9) << 22 | get_byte(v_id, 10) << 14 | get_byte(v_id, 11) << 6; -- see _batch_look
	v_plain boolean := (not p_wait or v_lock_timeout = '0') and not pg_is_in_recovery()
		and current_setting('transaction_isolation') in ('read committed', 'read uncommitted')
		and not exists (select from pgqueue.task_type y where y.namespace = p_namespace and y.name in (select n from unnest(p_task_names) n));
	v_ids uuid[];
	v_keys uuid[];
	v_look boolean;
	v_held boolean[];
	v_missing integer;
	v_taken uuid;
	v_answers pgqueue.receipt[];
begin
	if v_plain then
		select bool_and(pgqueue._plain(p_namespace, i.task_name, i.queue, i.active_key, i.priority, i.max_attempts, i.payload, 0) and pgqueue._plain_extras(i.metadata, null)),
			array_agg(encode(v_id || int4send(v_before + i.ordinal), 'hex')::uuid), array_agg(pgqueue._lock_key(i.task_name, i.active_key))
		into v_plain, v_ids, v_keys
		from (
			select unnest(p_task_names), unnest(p_queues), unnest(p_active_keys), unnest(p_priorities), unnest(p_max_attempts), jsonb_array_elements(p_payloads),
				jsonb_array_elements(p_metadata), generate_series(1, cardinality(p_task_names))
		) i (task_name, queue, active_key, priority, max_attempts, payload, metadata, ordinal);
	end if;
	if v_plain is not true then
		return;
	end if;
	if v_keys[1] is not null then
		select true into v_look from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_keys[1];
	end if;
	loop
		if v_look then
			select array_agg(h.pending), array_agg(h.receipt) filter (where h.pending) into v_held, v_answers from pgqueue._holders(p_namespace, v_keys) h;
		end if;
		begin
			if not p_wait then
				perform pgqueue._limit_waits('10ms'); -- see _batch_create
			end if;
			if current_setting('citus.version', true) is null then
				insert into pgqueue.unique_lock (namespace, key, task_id)
				select p_namespace, i.key, i.id
				from (select unnest(v_keys), unnest(v_ids), unnest(v_held)) i (key, id, held)
				where i.key is not null and i.held is not true
				order by i.key; -- as in _take_keys
			else
				-- Citus runs the insert above as COPY, which reports every error as XX000. ON CONFLICT is slower but keeps the SQLSTATE.
				select count(i.key)::integer into v_missing from unnest(v_keys, v_held) i (key, held) where i.held is not true;
				for v_taken in -- a CTE would cost Citus another temporary file
					insert into pgqueue.unique_lock (namespace, key, task_id)
					select p_namespace, i.key, i.id
					from unnest(v_keys, v_ids, v_held) i (key, id, held)
					where i.key is not null and i.held is not true
					order by i.key
					on conflict do nothing
					returning key
				loop
					v_missing := v_missing - num_nonnulls(v_taken);
				end loop;
				if v_missing > 0 then
					raise unique_violation;
				end if;
			end if;
			if not p_wait then
				perform pgqueue._limit_waits(v_lock_timeout);
			end if;
			exit;
		exception
			when unique_violation then
				if v_look then -- the key of a settled task, or one that the batch has twice
					return;
				end if;
				v_look := true;
			when lock_not_available then
				return;
		end;
	end loop;

	-- The time is read after the keys were taken: until then other tasks may have had them, and the new ones must be dated later.
	v_now := pgqueue._now();
	insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, lock_key, active_key, payload, metadata)
	select p_namespace, i.id, i.task_name, coalesce(i.queue, 'default'), 'READY', true, coalesce(i.priority, 0), coalesce(i.max_attempts, 10), v_now, v_now,
		i.key, i.active_key, coalesce(i.payload, 'null'), nullif(i.metadata, 'null')
	from (
		select unnest(v_ids), unnest(v_keys), unnest(v_held), unnest(p_task_names), unnest(p_queues), unnest(p_active_keys), unnest(p_priorities),
			unnest(p_max_attempts), jsonb_array_elements(p_payloads), jsonb_array_elements(p_metadata)
	) i (id, key, held, task_name, queue, active_key, priority, max_attempts, payload, metadata)
	where i.held is not true;
	if v_answers is null then
		ids := v_ids;
		created_at := v_now;
	else
		receipts := array(
			select r::pgqueue.receipt
			from (select c.* from pgqueue._created_receipts(v_ids, v_held, p_queues, p_priorities, v_now) c union all select a.* from unnest(v_answers) a) r
			order by r.ordinal);
	end if;
end
$$;
