-- Creates the tasks that _creators has chosen, and answers the duplicates, with a fixed number of statements. Returns one element per item,
-- which is null if the item still has to pass the gate.
create or replace function pgqueue._batch_reserved(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_windows uuid[], p_lock_keys uuid[], p_creates boolean[])
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_receipts pgqueue.receipt[] := array_fill(null::pgqueue.receipt, array[cardinality(p_ids)]);
	v_receipt pgqueue.receipt;
	v_seen pgqueue.unique_window;
	v record;
begin
	if true = any (p_creates) then
		insert into pgqueue.unique_window (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at, expires_at)
		select p_namespace, pgqueue._window_key(r.task_name, r.window_key), p_ids[r.ordinal], pgqueue._fingerprint(r),
			pgqueue._policy_hash(r.max_attempts, pgqueue._policy(r.backoff, r.max_backoff, r.timeout, r.lease)),
			r.task_name, r.window_key, v_now, pgqueue._later(v_now, r.window_length)
		from unnest(p_requests) r
		where p_creates[r.ordinal] and r.window_key is not null
		on conflict (namespace, key) do update
		set task_status = null, fingerprint = excluded.fingerprint, policy_hash = excluded.policy_hash, accepted_at = excluded.accepted_at, expires_at = excluded.expires_at;
		for v_receipt in select c.* from pgqueue._create_tasks(p_namespace, p_requests, p_ids, p_lock_keys, p_creates, p_ids, v_now) c loop
			v_receipts[v_receipt.ordinal] := v_receipt;
		end loop;
	end if;
	for v in
		select i.ordinal::integer, i.window_hash, w.task_id, w.fingerprint, w.policy_hash, w.expires_at, l.task_id as holder_id,
			row(1, w.task_id, 'REUSED', 'WINDOW', false, t.queue, t.status, t.priority, t.run_after, t.attempt, t.created_at, null, null, null, null, null)::pgqueue.receipt as task,
			row(1, l.task_id, 'REUSED', 'ACTIVE', false, h.queue, h.status, h.priority, h.run_after, h.attempt, h.created_at, null, null, null, null, null)::pgqueue.receipt as holder
		from unnest(p_windows, p_lock_keys, p_creates) with ordinality i (window_hash, lock_key, creates, ordinal)
		left join lateral (
			select u.task_id, u.fingerprint, u.policy_hash, u.expires_at from pgqueue.unique_window u where u.namespace = p_namespace and u.key = i.window_hash limit 1
		) w on true
		left join lateral (
			select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at from pgqueue.task o where o.namespace = p_namespace and o.id = w.task_id limit 1
		) t on true
		left join lateral (select u.task_id from pgqueue.unique_lock u where u.namespace = p_namespace and u.key = i.lock_key limit 1) l on true
		left join lateral (
			select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.task_id limit 1
		) h on true
		where not i.creates and (h.status in ('READY', 'RUNNING') or l.task_id is null and w.task_id is not null)
	loop
		continue when (p_requests[v.ordinal]).grouped; -- the gate pins the member
		if v.window_hash is null then
			v_receipts[v.ordinal] := v.holder;
		else
			select v.task_id, v.fingerprint, v.policy_hash, v.expires_at into v_seen.task_id, v_seen.fingerprint, v_seen.policy_hash, v_seen.expires_at;
			v_receipts[v.ordinal] := pgqueue._window_answer(p_namespace, p_requests[v.ordinal], v_seen, v.task, v.holder_id, false);
		end if;
	end loop;
	return v_receipts;
end
$$;
