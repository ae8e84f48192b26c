-- Each step of a claim takes and returns its state, a _claiming record. gen/schema.sql describes the fields.
create or replace function pgqueue.claim(
	lease_id uuid,
	queues text[] default null,
	max_tasks integer default null,
	wait_for interval default null,
	namespace text default null,
	prefetch integer default null,
	prefetch_bytes bigint default null,
	polling boolean default null,
	batch_of text default null,
	batch_wait interval default null)
returns setof pgqueue.claimed_task
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_namespace text := pgqueue._authorized('claim', claim.namespace);
	v_max integer := coalesce(claim.max_tasks, 1);
	v_now timestamptz := pgqueue._now();
	c pgqueue._claiming := row(v_namespace, claim.lease_id, v_now, v_max, v_max, 0, claim.prefetch, claim.prefetch_bytes,
		null, null, null, null, null, null, null, null, null, null, null, null, null)::pgqueue._claiming;
	v_position pgqueue.claim_position;
	v_queue text;
	v_found pgqueue._claimed;
	v_tasks pgqueue.claimed_task[];
	v_task pgqueue.claimed_task;
	v_reads bigint;
	v_wasted bigint;
begin
	if v_max not between 1 and 10000 or claim.prefetch > v_max or least(claim.prefetch, claim.prefetch_bytes) < 0 then
		raise exception using errcode = '22023', message = pgqueue._claim_error(v_max, claim.prefetch, claim.prefetch_bytes);
	end if;

	-- 1. Read the lease. FOR KEY SHARE keeps reap_lost from closing it before this claim commits, but does not block a renewal.
	select coalesce(claim.queues, l.queues, array['default']), l.task_names, l.batch_names, l.suspects,
		exists (select from pgqueue.pause p where p.namespace = v_namespace)
	into c.queues, c.task_names, c.batch_names, c.suspects, c.has_pauses
	from pgqueue.lease l
	where l.namespace = v_namespace and l.id between claim.lease_id and claim.lease_id and l.expires_at > v_now
	-- Renewals can leave index entries for dead versions of the lease's row. Entries with equal keys are sorted by ctid, and the newest
	-- version usually comes last, so a backward scan finds it without visiting the dead ones.
	order by l.id desc
	limit 1
	for key share;
	if not found then
		raise exception using errcode = 'PQ009', message = format('lease %s is unknown or has expired', claim.lease_id),
			hint = 'Open a new one with pgqueue.open_lease().';
	elsif num_nonnulls(c.suspects, c.batch_names, claim.batch_of, claim.batch_wait) > 0 then
		c := pgqueue._on_claiming(c, claim.batch_of, claim.batch_wait);
	end if;

	-- 2. Find out which parts of the index to read (see "Positions" in README.md).
	v_position := pgqueue._load_position(v_namespace, c.queues, c.task_names, v_now);
	c.ranges := v_position.ranges;
	v_reads := coalesce(c.reads, pgqueue._claim_reads(v_namespace));

	-- 3. Claim from the named queues in order, and then, if the list includes '*', from all queues in rotation.
	foreach v_queue in array case when '*' = any (c.queues) then array_remove(c.queues, '*') || text '*' else c.queues end loop
		exit when c.remaining <= c.stop_at;
		if v_queue = '*' then
			c := pgqueue._claim_any_queue(c);
			v_tasks := c.tasks;
		else
			v_found := pgqueue._claim_queue(v_namespace, v_queue, claim.lease_id, c.task_names, c.suspect_floor, c.remaining, v_now,
				c.ranges, current_setting('transaction_isolation') <> 'read committed');
			v_tasks := coalesce(v_found.tasks, '{}');
			if cardinality(v_tasks) > c.remaining - c.prefetch or {{ template "guard of _on_claimed" "v_found" }} then
				c := pgqueue._screen_claim(c, v_queue, v_found);
				v_tasks := c.tasks;
			else
				c.remaining := c.remaining - cardinality(v_tasks);
			end if;
		end if;
		if cardinality(v_tasks) < 10 then -- for a few tasks, a loop costs less than starting a query
			foreach v_task in array v_tasks loop
				return next v_task;
			end loop;
		else
			return query select t.* from unnest(v_tasks) t;
		end if;
	end loop;

	-- 4. If many reads were wasted on dead or unusable index entries, save a position that lets later claims skip them.
	v_wasted := pgqueue._claim_reads(v_namespace) - v_reads - {{ template "reads per task" }} * (v_max - c.remaining);
	if v_wasted > {{ template "min position cost" }} or v_position.searched_from is not null then
		-- Saving is estimated to cost as much as 50 reads plus one per range, so it pays off if this claim wasted more than that.
		--
		-- _load_position must also search for tasks that were created or requeued between searched_from and now, and saving shortens that
		-- period. So saving also pays off if the period is longer than 40 ms (160 * 0.25 ms) plus 0.25 ms per range.
		if v_wasted > 50 + coalesce(cardinality(c.ranges), 0)
			or v_position.searched_from < v_now - interval '0.25 ms' * (160 + coalesce(cardinality(c.ranges), 0)) then
			perform pgqueue._save_position(v_namespace, c.queues, c.task_names, v_now, v_position, v_wasted);
		end if;
	end if;

	-- 5. Notify other workers of tasks that this claim has left to them, and record whether enqueues must notify this worker.
	if c.notify is not null then
		perform pgqueue._notify(v_namespace, q) from unnest(c.notify) q;
	end if;
	if claim.wait_for > interval '0' and c.remaining = v_max then
		perform pgqueue._notify(v_namespace, q) from pgqueue._register_waiter(v_namespace, c.queues, claim.wait_for, c.ranges) q;
	elsif claim.wait_for = interval '0' and (c.remaining < v_max or claim.polling) then
		-- The worker keeps polling if it still has a free slot. Tasks that run together fill their one slot.
		perform pgqueue._notify(v_namespace, q)
		from pgqueue._set_polling(v_namespace, c.queues, c.remaining > 0 and (c.together is null or c.remaining = v_max),
			coalesce(c.lease_names, c.task_names), case when claim.polling then claim.lease_id end) q;
	end if;
end
$$;
comment on function pgqueue.claim is
'Claims due READY tasks under a lease, marks them RUNNING and returns them. Tasks are ordered by the given queue order, then by priority (highest first), then by due time. Within a priority, fairness keys take turns, and due time orders the tasks of each key. Locked rows are skipped, so the call does not block and no two callers get the same task. Expired tasks, paused queues, types and fairness keys, and task types that the lease does not list are skipped too.
lease_id: from open_lease. queues: default the lease''s queues, or {default}. * means all queues in rotation, after the named ones. max_tasks: 1 to 10000, default 1. wait_for: for workers that LISTEN. If the claim finds nothing, enqueues to these queues notify channel ''pgqueue:<namespace>'' for this long, with the queue name (or *, if you claimed from *) as payload. A task that is due later is notified by the claim that extends the wait over its due time. Claim once more before waiting, to catch tasks enqueued in between. Pass 0 if you will claim again within milliseconds; if the claim finds tasks, this suppresses notifications until a claim returns max_tasks. The default leaves notifications unchanged. polling: with wait_for 0, also suppress them if the claim finds nothing, or returns max_tasks while the queues have no other worker; for a worker that keeps being notified of tasks that it cannot start. Default false. namespace: default ''default''.
prefetch: how many of max_tasks the worker cannot start immediately; default 0. Last attempts, tasks with resource keys, tasks involved in a crash and tasks that expire within 5 seconds are never prefetched, so claim again if all free slots were filled. Start or hand back a prefetched task within that time. prefetch_bytes: the limit for the payloads and metadata of prefetched tasks, as uncompressed jsonb; default none.
batch_of: one of the lease''s batch_names. The claim returns only tasks of that type, to be run together, and prefetch_bytes limits all but the first. Without it, the claim skips those types. batch_wait: with batch_of, claim nothing until max_tasks tasks are due or the oldest has been due this long; 0 (the default) to 1 day. Until then the tasks stay READY, and next_due returns the remaining time. A batch can be smaller or earlier than that, for example if a resource key is full.
A lease gets only a few tasks at a time that were involved in repeated crashes; see reap_lost.
Use READ COMMITTED. At stricter levels, concurrent claims on a queue fail with 40001, and claims slow down beside an old snapshot. Errors: PQ009 the lease has expired or is unknown, 22023 bad argument.';
