{{- /* The index reads (see _claim_reads) that one claimed task is expected to cost. Any further reads count as waste. */ -}}
{{- $readsPerTask := 10 -}}
{{- /* The most times that one call claims from the same queue, when it has to unclaim tasks and looks for replacements. */ -}}
{{- $maxTries := 10 -}}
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
	v_queues text[];
	v_task_names text[];
	v_lease_names text[]; -- all task types of the lease, saved before _claim_types reduces v_task_names to those for this claim
	v_batch_names text[];
	v_batch record;
	v_max integer := coalesce(claim.max_tasks, 1);
	v_remaining integer := v_max;
	v_now timestamptz := pgqueue._now();
	v_queue text;
	v_rotating boolean; -- null while the claim visits the named queues, and true while it rotates through all queues for '*'
	v_retries integer;
	v_position pgqueue.claim_position;
	v_ranges pgqueue._claim_range[];
	v_cost bigint;
	v_rotation pgqueue.rotation;
	v_served text;
	v_found pgqueue._claimed;
	v_tasks pgqueue.claimed_task[];
	v_task pgqueue.claimed_task;
	v_woken text[];
	v_suspects uuid[];
	v_has_pauses boolean;
	v_suspect_floor integer;
	v_stop_at integer := 0; -- the claim ends when v_remaining has dropped to this number
	v_prefetch record;
	v_polling boolean;
begin
	if v_max not between 1 and 10000 or claim.prefetch > v_max or least(claim.prefetch, claim.prefetch_bytes) < 0 then
		raise exception using errcode = '22023', message = pgqueue._claim_error(v_max, claim.prefetch, claim.prefetch_bytes);
	end if;
	-- FOR KEY SHARE keeps reap_lost from closing the lease before this claim commits, but does not block a renewal.
	select coalesce(claim.queues, l.queues, array['default']), l.task_names, l.batch_names, l.suspects,
		exists (select from pgqueue.pause p where p.namespace = v_namespace)
	into v_queues, v_task_names, v_batch_names, v_suspects, v_has_pauses
	from pgqueue.lease l
	where l.namespace = v_namespace and l.id between claim.lease_id and claim.lease_id and l.expires_at > v_now
	-- Renewals can leave index entries for dead versions of the lease's row. Entries with equal keys are sorted by ctid, and the newest
	-- version usually comes last, so a backward scan finds it without visiting the dead ones.
	order by l.id desc
	limit 1
	for key share;
	-- The rare cases share one IF, so that an ordinary claim evaluates only one condition.
	if not found or num_nonnulls(v_suspects, v_batch_names, claim.batch_of, claim.batch_wait) > 0 then
		if not found then
			raise exception using errcode = 'PQ009', message = format('lease %s is unknown or has expired', claim.lease_id),
				hint = 'Open a new one with pgqueue.open_lease().';
		elsif v_suspects is not null then
			v_suspect_floor := pgqueue._lease_suspect_floor(v_namespace, claim.lease_id, v_suspects);
		end if;
		v_lease_names := v_task_names;
		v_task_names := pgqueue._claim_types(v_task_names, v_batch_names, claim.batch_of, claim.batch_wait);
		if claim.batch_of is not null and claim.prefetch > 0 then
			raise exception using errcode = '22023', message = 'a batch cannot be prefetched: pass either batch_of or prefetch';
		elsif claim.batch_of is not null and claim.prefetch_bytes is not null then
			prefetch := v_max - 1; -- treat all but the batch's first task as prefetched, so that prefetch_bytes applies to them
		end if;
		if claim.batch_wait > interval '0' then
			v_position := pgqueue._load_position(v_namespace, v_queues, v_task_names, v_now);
			v_cost := pgqueue._claim_reads(v_namespace);
			v_batch := pgqueue._batch_due(v_namespace, v_queues, claim.batch_of, v_max, claim.batch_wait, v_now, v_position.ranges);
			if (v_batch.due_at <= v_now) is not true then
				v_stop_at := v_max;
				-- v_cost is the baseline for measuring waste: the end of this function counts the index reads above it as wasted, except
				-- for an allowance per claimed task. _batch_due had to read v_batch.tasks tasks, but none will be claimed. Raise the
				-- baseline by their allowance, so that those reads do not count as wasted.
				v_cost := v_cost + {{ $readsPerTask }} * v_batch.tasks;
			end if;
		end if;
	end if;

	v_position := pgqueue._load_position(v_namespace, v_queues, v_task_names, v_now);
	v_ranges := v_position.ranges;
	v_cost := coalesce(v_cost, pgqueue._claim_reads(v_namespace));
	-- Visit the named queues in order. After them, if the list includes '*', visit all queues in rotation.
	<<queues>>
	foreach v_queue in array case when '*' = any (v_queues) then array_remove(v_queues, '*') || text '*' else v_queues end loop
		v_retries := 0;
		loop
			exit queues when v_remaining <= v_stop_at;
			if v_rotating or v_queue = '*' then
				if v_rotating is null then
					v_rotating := true;
					v_queue := null;
					v_rotation := pgqueue._take_rotation(v_namespace, '*', 0, v_task_names);
				end if;
				if v_retries = 0 then
					v_queue := pgqueue._next_queue(v_namespace, v_queue, v_rotation.lane, v_ranges, v_now);
					exit when v_queue is null;
				end if;
			end if;
			v_found := pgqueue._claim_queue(v_namespace, v_queue, claim.lease_id, v_task_names, v_suspect_floor, v_remaining,
				v_now, v_ranges, current_setting('transaction_isolation') <> 'read committed');
			v_tasks := coalesce(v_found.tasks, '{}');
			if cardinality(v_tasks) > v_remaining - claim.prefetch then
				v_prefetch := pgqueue._unsafe_to_prefetch(v_namespace, v_found, greatest(v_remaining - claim.prefetch, 0),
					claim.prefetch_bytes, claim.batch_of is not null);
				prefetch_bytes := v_prefetch.bytes_left;
				if v_prefetch.ids is not null then
					v_stop_at := claim.prefetch;
					v_tasks := pgqueue._unclaim_some(v_namespace, v_tasks, v_prefetch.ids);
					-- Notify other workers, because their claims may have skipped the unclaimed tasks while this claim had them locked.
					perform pgqueue._notify(v_namespace, v_queue);
				end if;
			end if;
			-- The rare cases share one IF, so that an ordinary claim evaluates only one condition.
			if v_found.promoted or v_has_pauses or v_found.suspects or v_found.limited then
				if v_found.promoted then
					perform pgqueue._notify(v_namespace, q) from pgqueue._queues_to_notify(v_namespace, v_queue, v_now, v_now) q;
				end if;
				if v_has_pauses and v_found.tasks is not null then
					select h.tasks, h.woken into v_tasks, v_woken from pgqueue._unclaim_paused(v_namespace, v_tasks) h;
					perform pgqueue._notify(v_namespace, q) from unnest(v_woken) q;
				end if;
				if v_found.suspects then
					select i.tasks, i.floor into v_tasks, v_suspect_floor
					from pgqueue._isolate_suspects(v_namespace, claim.lease_id, v_tasks) i;
					if claim.batch_of is not null then
						v_batch := pgqueue._separate_suspects(v_namespace, v_tasks, v_remaining = v_max);
						v_tasks := v_batch.tasks;
						if v_batch.complete then
							v_stop_at := v_max - 1;
							perform pgqueue._notify(v_namespace, v_queue);
						end if;
					end if;
				end if;
				if v_found.limited then
					select a.tasks, coalesce(a.woken, case when v_has_pauses then v_woken end) into v_tasks, v_woken
					from pgqueue._admit(v_namespace, v_tasks, v_now) a;
					perform pgqueue._notify(v_namespace, q) from unnest(v_woken) q;
				end if;
			end if;
			if cardinality(v_tasks) < 10 then -- for a few tasks, a loop costs less than starting a query
				foreach v_task in array v_tasks loop
					return next v_task;
				end loop;
			else
				return query select t.* from unnest(v_tasks) t;
			end if;
			v_remaining := v_remaining - cardinality(v_tasks);
			if v_rotating and v_found.tasks is not null then
				v_served := v_queue;
			end if;
			-- If tasks were unclaimed, claim from this queue again to replace them. Do so only if one of these holds:
			--   - _claim_queue returned as many tasks as requested, so the queue may have more.
			--   - Tasks were unclaimed because they could not be prefetched or could not join the batch (v_stop_at > 0). Those tasks are
			--     claimable again.
			--   - This claim unblocked waiting tasks (v_woken).
			-- After the maximum number of tries, notify the queue's workers instead, so that another claim takes the remaining tasks.
			if cardinality(v_tasks) < cardinality(v_found.tasks) then
				if cardinality(v_found.tasks) - cardinality(v_tasks) = v_remaining or v_stop_at > 0 or v_woken is not null then
					v_retries := v_retries + 1;
					-- v_ranges limits which parts of the index are scanned (see "Positions" in README.md). This claim may have made tasks
					-- claimable outside those parts, so extend v_ranges before the next try.
					if v_woken is not null or v_found.promoted or v_stop_at > 0 then
						v_ranges := pgqueue._add_arrivals(v_namespace, v_queues, v_task_names, v_ranges, v_now, v_now, null);
					end if;
					continue when v_retries < {{ $maxTries }};
					perform pgqueue._notify(v_namespace, v_queue);
				end if;
			end if;
			exit when v_rotating is null;
			v_retries := 0;
		end loop;
	end loop;
	-- If the rotation through all queues ('*') found tasks, save the last queue that had any (v_served) in v_rotation.lane, so that the
	-- next claim starts after that queue. The null test comes first so that claims without '*' avoid the cost of reading v_rotation.
	if v_served is not null and v_served <> v_rotation.lane then
		v_rotation.lane := v_served;
		perform pgqueue._save_rotation(v_namespace, v_rotation, v_now);
	end if;
	-- Set v_cost to the number of index reads that were wasted on dead or unusable entries: all reads beyond those expected for the claimed
	-- tasks. A saved position (see "Positions" in README.md) lets later claims skip such entries.
	v_cost := pgqueue._claim_reads(v_namespace) - v_cost - {{ $readsPerTask }} * (v_max - v_remaining);
	if v_cost > {{ template "min position cost" }} or v_position.searched_from is not null then
		-- Save the position only if saving costs less than the work that it spares later claims. Saving is estimated to cost as much as 50
		-- index reads plus one per index range in the position, so it pays off if this claim wasted more reads than that.
		--
		-- _load_position must also search for tasks that were created or requeued between searched_from and now, and saving shortens that
		-- period. So saving also pays off if the period is longer than 40 ms (160 * 0.25 ms) plus 0.25 ms per range.
		if v_cost > 50 + coalesce(cardinality(v_ranges), 0)
			or v_position.searched_from < v_now - interval '0.25 ms' * (160 + coalesce(cardinality(v_ranges), 0)) then
			perform pgqueue._save_position(v_namespace, v_queues, v_task_names, v_now, v_position, v_cost);
		end if;
	end if;
	-- Update whether enqueues to these queues send notifications. If wait_for is positive and nothing was claimed, register the worker for
	-- notifications. If wait_for is 0 and either tasks were claimed or claim.polling is set, turn notifications off if the worker will keep
	-- polling (v_polling), and on if it will not.
	if claim.wait_for is null then
		return;
	elsif claim.wait_for > interval '0' and v_remaining = v_max then
		perform pgqueue._notify(v_namespace, q) from pgqueue._register_waiter(v_namespace, v_queues, claim.wait_for, v_ranges) q;
	elsif claim.wait_for = interval '0' and (v_remaining < v_max or claim.polling) then
		-- The worker keeps polling if it still has a free slot. A whole batch runs in one slot, so after a batch claim that slot is free
		-- only if nothing was claimed.
		v_polling := v_remaining > 0 and (claim.batch_of is null or v_remaining = v_max);
		-- A worker without a free slot normally turns notifications back on for the other workers. But if this worker passed the argument
		-- claim.polling and no other live worker serves its queues, keep notifications off, because no worker could act on a notification.
		if claim.polling and not v_polling then
			perform from pgqueue.lease l
			where l.namespace = v_namespace and l.closed_at is null and l.expires_at > v_now and l.id <> claim.lease_id
				and ('*' = any (v_queues) or (l.queues && (v_queues || text '*')) is not false);
			v_polling := not found;
		end if;
		perform pgqueue._notify(v_namespace, q)
		from pgqueue._set_polling(v_namespace, v_queues, v_polling, coalesce(v_lease_names, v_task_names)) q;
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
