-- For an enqueue that wants its payload to be the last to run (on_duplicate LATEST), while p_holder_id is pending with the key. A task that waits takes the
-- request over: REPLACED. Otherwise the key goes over to p_id, and the caller makes that task, which has to wait for the holder: CREATED. Null: the holder has
-- changed, look again.
--
-- The holder's row may be locked by its claim or outcome, which may not wait for producers, nor they for it. So a task that somebody holds counts as begun.
-- The exception is a holder with dependencies. It cannot have begun, and a follower would bypass them, so the enqueue waits for its row.
create or replace function pgqueue._supersede(
	p_namespace text, p_request pgqueue._request, p_key uuid, p_window uuid, p_holder_id uuid, p_id uuid)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_now timestamptz;
	v_start timestamptz;
	v_at_most interval;
	v_dependent boolean;
	v_waits text[];
	v_runs integer;
	v_old_queue text;
	v_old_start timestamptz;
	v_receipt pgqueue.receipt;
	v_policy jsonb := pgqueue._policy(r.backoff, r.max_backoff, r.timeout, r.lease);
begin
	perform from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
	for update;
	if not found then
		return null;
	end if;
	select not pgqueue._is_wait(t.waits_for, 'key') into v_dependent
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING');
	if not found then
		return null;
	end if;
	select pgqueue._waits(t.waits_for, t.also_waits_for), t.lease_number, t.queue, t.run_after into v_waits, v_runs, v_old_queue, v_old_start
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id and t.status = 'READY' and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
	for no key update skip locked;
	if not found and v_dependent then
		begin
			perform from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_holder_id and t.status = 'READY' for no key update;
			raise no_data_found; -- releases the lock: the holder may have been released and claimed during the wait
		exception when no_data_found then
			return null;
		end;
	end if;
	if found then
		v_now := pgqueue._now();
		v_start := coalesce(r.run_after, pgqueue._later(v_now, r.delay));
		if r.delay_at_most is not null then -- it has no upper limit
			v_at_most := least(r.delay_at_most, interval '10000 years');
		end if;
		if v_runs > 0 then -- the new payload inherits neither steps nor a wait
			perform pgqueue._delete_steps(p_namespace, array[p_holder_id]);
			update pgqueue.task_live t
			set suspended_in = null, run_after = least(t.run_after, v_now)
			where t.namespace = p_namespace and t.id = p_holder_id and t.suspended_in = t.lease_number;
		end if;
		update pgqueue.task_live t
		set payload = coalesce(r.payload, 'null'), metadata = nullif(r.metadata, 'null'), resource_keys = r.resource_keys, policy = v_policy,
			max_attempts = t.attempt + coalesce(r.max_attempts, 10), generation = p_id, progress = null,
			run_after = coalesce(case when v_start is not null then least(v_start, pgqueue._later(t.created_at, v_at_most)) end, t.run_after),
			scheduled_at = coalesce(r.scheduled_at, v_start, t.scheduled_at),
			queue = coalesce(r.queue, t.queue), priority = coalesce(r.priority, t.priority), grouped = t.grouped or r.grouped,
			fairness_key = coalesce(r.fairness_key, t.fairness_key),
			lane = pgqueue._lane(coalesce(r.fairness_key, t.fairness_key), coalesce(v_start, t.run_after) <= v_now)
		where t.namespace = p_namespace and t.id = p_holder_id
		returning 1, t.id, 'REPLACED'::pgqueue.disposition, 'ACTIVE'::pgqueue.duplicate_match, false, t.queue, t.status, t.priority::integer, t.run_after, t.attempt, t.created_at,
			null::text, null::text, null::jsonb, null::uuid, null::uuid
		into v_receipt;
		if v_receipt.run_after < v_old_start or v_receipt.queue <> v_old_queue then
			perform pgqueue._notify(p_namespace, q) from pgqueue._listened(p_namespace, v_receipt.queue, v_now, v_receipt.run_after) q;
		end if;
		if r.awaits is not null or pgqueue._is_wait(v_waits[1], 'key') then
			-- The group changes, so a retried task no longer waits for one failed member: the group is decided again.
			v_waits := array_remove(v_waits, pgqueue._find_wait(v_waits, 'member'));
			perform pgqueue._set_waits(p_namespace, p_holder_id, v_waits || pgqueue._group_wait(p_holder_id, r.awaits));
		end if;
	else
		-- The holder stands beside the new task: when that one is discarded, the key goes back.
		update pgqueue.unique_lock l
		set task_id = p_id, beside = p_holder_id || l.beside
		where l.namespace = p_namespace and l.key = p_key;
		v_receipt.task_id := p_id;
		v_receipt.disposition := 'CREATED';
	end if;
	update pgqueue.unique_window w
	set task_id = v_receipt.task_id, policy_hash = pgqueue._policy_hash(r.max_attempts, v_policy)
	where w.namespace = p_namespace and w.key = p_window;
	return v_receipt;
end
$$;
