-- Every enqueue that is not simple passes here, from every function and language. The gate either creates a task or answers with one that exists. Simple ones
-- are done by _enqueue, and most batches by _batch_plain and _batch.
--
-- 1. Fill in what the task's type declares, check the arguments and make the keys. Nothing is written before all of it holds.
-- 2. Look at the keys. An open window answers with its task, and a pending task that holds the active key answers with itself.
--    With on_duplicate LATEST that task takes the request over, or a new one is to follow it (_supersede).
-- 3. Otherwise take the keys, first the window key, then the active key. If another transaction was faster, look again.
-- 4. Insert the task in the same transaction.
--
-- A refusal is returned, not raised. An exception block costs a subtransaction, so this function has none. Where an error has to be caught (at
-- REPEATABLE READ and SERIALIZABLE, with lock_timeout, with wait => false), it hands over to _guarded_gate, which calls it again with p_guarded.
--
-- p_snapshot: the transaction is REPEATABLE READ or SERIALIZABLE, so what it sees may be out of date.
-- p_reserved: for a batch that has taken its keys beforehand, the first and last of the ids under which it holds them. See _only_reserved.
--
-- Expressions are few and large on purpose: PL/pgSQL prepares each anew in every transaction, and most calls are a transaction of their own.
create or replace function pgqueue._gate(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean default false, p_snapshot boolean default false,
	p_reserved uuid[] default null)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_plain boolean := pgqueue._plain(p_namespace, r.task_name, r.queue, r.active_key, r.priority, r.max_attempts, r.payload,
			num_nonnulls(r.run_after, r.scheduled_at, r.on_duplicate, r.delay_at_most, r.group_id, r.delay, r.backoff, r.max_backoff, r.timeout, r.lease, r.window_key, r.window_length))
		and pgqueue._plain_extras(r.metadata, r.resource_keys);
	v_resolve boolean := false;
	v_lock uuid := pgqueue._lock_key(r.task_name, r.active_key);
	v_window uuid;
	v record;
	v_seen pgqueue.unique_window;
	v_answer pgqueue.receipt;
	v_receipt pgqueue.receipt;
	v_holder uuid;
	v_policy jsonb;
	v_policy_hash bytea;
	v_mine boolean;
	v_begun timestamptz;
	v_now timestamptz;
	v_id uuid;
	v_follows uuid;
	v_waits text[];
	v_waits_for text;
	v_also_waits_for text[];
begin
	if not p_guarded and (p_wait and current_setting('transaction_isolation') || current_setting('lock_timeout') = 'read committed0'
			and not pg_is_in_recovery()) is not true then
		return pgqueue._guarded_gate(p_namespace, r, p_wait);
	end if;
	if not v_plain then
		if r.group_id is not null then
			return pgqueue._join(p_namespace, r, p_wait, p_guarded, p_snapshot, p_reserved);
		end if;
		v_resolve := num_nonnulls(r.window_key, r.window_length) > 0
			or r.resolved is not true and not pgqueue._keeps_rules(p_namespace, r);
	end if;
	if r.fairness_key is not null then -- a statement of its own, which other requests do not compile
		v_resolve := v_resolve or not pgqueue._plain_key(r.fairness_key);
	end if;

	loop
		if v_resolve then
			r := pgqueue._resolve(p_namespace, r);
			if (r.refusal).error_code is not null then
				return r.refusal;
			end if;
			v_plain := false;
			v_resolve := false;
			v_lock := pgqueue._lock_key(r.task_name, pgqueue._active_key(p_namespace, r));
			v_window := pgqueue._window_key(r.task_name, r.window_key);
		end if;

		-- One statement, so that it sees everything at the same moment. It reads only the tables that this request needs, because starting the
		-- statement is most of its cost.
		if v_window is not null then
			select false as unresolved, l.task_id, h.status, row(1, l.task_id, 'REUSED', 'ACTIVE', false, h.queue, h.status, h.priority, h.run_after, h.attempt,
				h.created_at, null, null, null, null, null)::pgqueue.receipt as receipt, w as seen, row(1, w.task_id, 'REUSED', 'WINDOW', false, t.queue,
				t.status, t.priority, t.run_after, t.attempt, t.created_at, null, null, null, null, null)::pgqueue.receipt as answer into v
			from (values (1)) one (row)
			left join pgqueue.unique_window w on w.namespace = p_namespace and w.key = v_window
			left join lateral (
				select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at from pgqueue.task o where o.namespace = p_namespace and o.id = w.task_id limit 1
			) t on true
			-- Without an active key it is a key that nobody has: Citus reads the whole table where it is null.
			left join pgqueue.unique_lock l on l.namespace = p_namespace and l.key = coalesce(v_lock, '00000000-0000-0000-0000-000000000000')
			left join lateral (
				select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.task_id limit 1
			) h on true;
			v_seen := v.seen;
			v_answer := v.answer;
		elsif v_lock is not null then
			select y.name is not null and r.resolved is not true as unresolved, h.* into v
			from (values (1)) one (row)
			left join lateral pgqueue._declared(p_namespace, r.task_name) y on true
			left join lateral pgqueue._holder(p_namespace, v_lock) h on true;
		elsif r."unique" then -- its key is a large expression, which the requests that bring one don't have to prepare
			v_lock := pgqueue._lock_key(r.task_name, pgqueue._active_key(p_namespace, r));
			continue;
		else
			select r.resolved is not true and exists (select from pgqueue.task_type y where y.namespace = p_namespace and y.name = r.task_name) as unresolved,
				null::uuid as task_id, null::pgqueue.task_status as status, null::pgqueue.receipt as receipt into v;
			v_now := pgqueue._now();
			v_id := pgqueue._new_id(v_now);
			exit when not v.unresolved;
		end if;
		if v.unresolved then -- its type is declared
			v_resolve := true;
			continue;
		elsif r.grouped then
			continue when not pgqueue._pin_tasks(p_namespace,
				array[case when v.status in ('READY', 'RUNNING') then v.task_id end,
					case when v_answer.status is not null and v_seen.expires_at > pgqueue._now() then v_answer.task_id end]);
		end if;

		if v_window is not null or p_snapshot or p_reserved is not null then
			v_holder := case when v.status in ('READY', 'RUNNING') then v.task_id end;
			if v_window is not null and v_holder is null and exists (
				select from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_lock and l.beside is not null) then
				-- The last holder has ended, and an older task that was retried beside it waits for the key. Give it the key first.
				perform pgqueue._take_over(p_namespace, v_lock, v.task_id, null);
				continue;
			end if;
			if v_window is not null and v_mine is not true then
				v_receipt := pgqueue._window_answer(p_namespace, r, v_seen, v_answer, v_holder, p_snapshot);
				if v_receipt.ordinal is not null then
					return v_receipt;
				end if;
				perform pgqueue._only_reserved(p_reserved, v_seen.task_id);
			end if;
			if v_holder is null and v_lock is not null then
				perform pgqueue._only_reserved(p_reserved, v.task_id);
			elsif p_snapshot and pgqueue._changed(p_namespace, v_holder) then
				return pgqueue._race('holder_changed', r.task_name, r.active_key, null, v_holder,
					case when v_window is null and r.on_duplicate is distinct from 'LATEST' then pgqueue._active_key(p_namespace, r) end);
			end if;
			p_reserved := null; -- checked; from here on the keys may have an id that this call gave them
			if v_window is not null and v_holder is not null then
				-- The window key is new, but a pending task holds the active key. Let the window key point to that task, so that the same request
				-- finds it again.
				v_receipt := v.receipt;
				select pgqueue._policy_hash(t.max_attempts, t.policy) into v_policy_hash
				from pgqueue.task_live t where t.namespace = p_namespace and t.id = v_holder;
				continue when not found; -- it was settled and pruned
				v_receipt.policy_drift := v_policy_hash <> pgqueue._policy_hash(r.max_attempts, pgqueue._policy(r.backoff, r.max_backoff, r.timeout, r.lease));
				v_begun := pgqueue._now();
				v_mine := pgqueue._take_window(p_namespace, v_window, r, v_holder, v_policy_hash, v_seen.accepted_at);
				continue when not v_mine;
				if pgqueue._now() - v_begun >= interval '1 millisecond' then
					perform pgqueue._restamp(p_namespace, null, v_window, r.window_length, v_holder, pgqueue._now());
				end if;
				if r.on_duplicate is distinct from 'LATEST' then
					return v_receipt;
				end if;
			end if;
		end if;
		if v.status in ('READY', 'RUNNING') then
			if r.on_duplicate is distinct from 'LATEST' then
				return v.receipt;
			end if;
			v_now := pgqueue._now();
			v_id := pgqueue._new_id(v_now);
			v_receipt := pgqueue._supersede(p_namespace, r, v_lock, v_window, v.task_id, v_id);
			continue when v_receipt.disposition is null;
			if v_receipt.disposition = 'REPLACED' then
				return v_receipt;
			end if;
			v_follows := v.task_id;
			exit;
		end if;

		-- No pending task answers. Take the keys, also from a task that is settled or gone: its key row may still be there.
		v_begun := pgqueue._now();
		v_id := pgqueue._new_id(v_begun);
		if v_window is not null then
			v_mine := pgqueue._take_window(p_namespace, v_window, r, v_id,
				pgqueue._policy_hash(r.max_attempts, pgqueue._policy(r.backoff, r.max_backoff, r.timeout, r.lease)), v_seen.accepted_at);
			continue when not v_mine;
		end if;
		if v.task_id is not null then
			continue when not pgqueue._take_over(p_namespace, v_lock, v.task_id, v_id);
		elsif v_lock is not null then
			insert into pgqueue.unique_lock (namespace, key, task_id)
			values (p_namespace, v_lock, v_id)
			on conflict do nothing;
			continue when not found;
		end if;
		-- Until now another task may have had the keys, and the new one must be dated after it.
		v_now := pgqueue._now();
		exit when v_now - v_begun < interval '1 millisecond';
		v_id := pgqueue._new_id(v_now);
		perform pgqueue._restamp(p_namespace, v_lock, v_window, r.window_length, v_id, v_now);
		exit;
	end loop;

	if not v_plain then
		r.run_after := coalesce(r.run_after, pgqueue._later(v_now, r.delay));
		v_policy := pgqueue._policy(r.backoff, r.max_backoff, r.timeout, r.lease);
	end if;
	if num_nonnulls(v_follows, r.awaits) > 0 then
		v_waits := pgqueue._ordered_waits('READY', array[pgqueue._task_wait(v_follows), pgqueue._group_wait(v_id, r.awaits)]);
		v_waits_for := v_waits[1];
		v_also_waits_for := nullif(v_waits[2:], '{}');
	end if;
	insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, waits_for, also_waits_for, priority, max_attempts, run_after, scheduled_at, created_at,
		lock_key, active_key, payload, metadata, resource_keys, grouped, policy, fairness_key, lane)
	values (p_namespace, v_id, r.task_name, coalesce(r.queue, 'default'), 'READY', pgqueue._claimable('READY', v_waits_for),
		v_waits_for, v_also_waits_for, coalesce(r.priority, 0), coalesce(r.max_attempts, 10),
		coalesce(r.run_after, v_now), coalesce(r.scheduled_at, r.run_after), v_now,
		v_lock, r.active_key, coalesce(r.payload, 'null'), nullif(r.metadata, 'null'), r.resource_keys, r.grouped, v_policy,
		r.fairness_key, pgqueue._lane(r.fairness_key, (r.run_after > v_now) is not true));
	return row(1, v_id, 'CREATED', null, false, coalesce(r.queue, 'default'), 'READY', coalesce(r.priority, 0), coalesce(r.run_after, v_now), 0, v_now,
		null, null, null, null, null)::pgqueue.receipt;
end
$$;
