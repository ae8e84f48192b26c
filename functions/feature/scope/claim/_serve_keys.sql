-- Locks the resource keys of p_tasks, which the claim has locked in one queue, starts the tasks that fit, and blocks the others. It
-- then saves the keys' states, and wakes the tasks for which capacity is left. p_round: see _screen_claim.
--
-- started: in the order of p_tasks. fence: the fencing token before that of the first one. blocked, keys, capacities: see
-- _block_candidates.
-- skipped: whether a task was neither started nor blocked. woken: the queues to notify, or null if no task was woken.
-- slow: whether it took the claim a while to get the keys.
create or replace function pgqueue._serve_keys(
	p_claim pgqueue._claiming, p_tasks pgqueue._candidate[], p_round integer,
	out started pgqueue.claimed_task[], out fence bigint, out blocked pgqueue._candidate[], out keys text[],
	out capacities pgqueue._key_capacity[], out skipped boolean, out woken text[], out slow boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_namespace constant text := p_claim.namespace;
	v_read constant integer := {{ template "lookahead" "p_claim.max_tasks" }};
	v_requests constant pgqueue._slot_request[] := array(
		select row(k, array_agg(distinct t.id))::pgqueue._slot_request
		from unnest(p_tasks) t cross join lateral unnest(t.keys) k
		group by k
		order by k);
	v_now timestamptz := p_claim.now;
	v_wait boolean := p_claim.exclusive is null;
	v_waited record;
	v_taken pgqueue._slot_request[];
	v_stalled text[];
	v_chosen boolean; -- the fencing tokens exceed those in resource_key
	v_contended boolean;
	v_tracked record;
	v_below_limit boolean; -- a key with wait lists is below its limit
	v_lists boolean;
	v_in_turn boolean := true; -- each task was woken as one of the first in the only wait list of its only key
	v_ahead pgqueue._candidate[];
	v_waits pgqueue._cost_wait[];
	v_asked pgqueue._key_capacity[];
	v_spare pgqueue._key_capacity[];
	v_capacity pgqueue._key_capacity;
	v_task pgqueue._candidate;
	v_last pgqueue._candidate;
	v_ids uuid[];
	v_rows tid[];
	v_costs jsonb;
	v_decision record;
begin
	-- 1. Lock the keys. A claim that holds others could deadlock until the timeout. So it waits only once for each queue, and only if a key
	-- has been unused for a second, to find out whether its locker has stalled. Above READ COMMITTED, a wait would end in an error.
	if not v_wait and p_round = 1 then
		v_wait := exists (
			select from unnest(pgqueue._read_capacities(v_namespace, v_requests, v_now, true)) r
			where r.key = any ((p_tasks[1]).keys) and r.fence < extract(epoch from v_now - interval '1 second') * 1000000);
	end if;
	if v_wait and current_setting('transaction_isolation') = 'read committed' then
		v_waited := pgqueue._await_resource_keys(p_claim, v_namespace, v_requests, cardinality(p_tasks));
		v_taken := v_waited.taken;
		fence := v_waited.fence;
		v_stalled := v_waited.stalled;
		slow := pgqueue._now() - v_now > interval '10 ms';
		-- A rate counts from the real start, which must precede the tasks' expiry. The tasks of a batch share one start time.
		if slow and p_claim.together is null then
			select least(pgqueue._now(), min(t.expires_at) - interval '1 microsecond') into v_now from unnest(p_tasks) t;
		end if;
	else
		select k.taken, k.fence, case when v_wait then array(select a.key from unnest(v_requests) a) end into v_taken, fence, v_stalled
		from pgqueue._take_resource_keys(v_namespace, v_requests, cardinality(p_tasks), v_now) k;
	end if;
	v_contended := cardinality(v_taken) < cardinality(v_requests);

	-- 2. Read the keys in a statement of its own, whose snapshot has the changes of the claims that held them before.
	capacities := pgqueue._read_capacities(v_namespace, v_taken, v_now, true);
	v_chosen := fence is not null;
	fence := coalesce(fence - cardinality(p_tasks), (extract(epoch from p_claim.now) * 1000000)::bigint);
	foreach v_capacity in array capacities loop
		v_contended := v_contended or v_capacity.free < cardinality(v_capacity.requesters) or v_capacity.first_id is not null;
		v_lists := v_lists or cardinality(v_capacity.wait_lists) > 0 and v_capacity.free > 0;
		v_in_turn := v_in_turn and cardinality(v_capacity.wait_lists) = 1 and cardinality(v_capacity.stalls) = 0;
		fence := greatest(fence, case when v_capacity.writes >= {{ template "min hot" }} or not v_chosen then v_capacity.fence end);
	end loop;
	foreach v_task in array p_tasks loop
		v_ids := v_ids || v_task.id;
		v_rows := v_rows || v_task.row_id;
		if v_task.costs is not null and v_costs is null then
			v_costs := (select jsonb_object_agg(t.id, t.costs) from unnest(p_tasks) t where t.costs is not null);
		end if;
		v_in_turn := v_in_turn and (v_task.claimable and v_task.keys = array[v_task.wait_key]) is true;
	end loop;
	if v_lists and (v_contended or v_costs is not null or not v_in_turn) then
		select t.* into v_last from unnest(p_tasks) t order by t.priority, t.run_after desc, t.id desc limit 1;
		v_ahead := pgqueue._wait_list_heads(v_namespace, capacities, v_read, v_now, v_last, v_ids, p_claim.task_names,
			array(select t.wait_key from unnest(p_tasks) t where t.wait_key is not null));
	end if;

	-- 3. Decide task by task, unless all of them obviously fit. From here on, a key's field "requesters" has the tasks that start.
	if v_contended or v_ahead is not null or v_costs is not null then
		v_asked := capacities;
		v_decision := pgqueue._block_candidates(v_namespace, capacities, p_tasks, v_ahead, v_read, v_stalled, v_now);
		select v_decision.blocked, v_decision.keys, v_decision.capacities, v_decision.waits, array_agg(t.id), array_agg(t.row_id),
			count(*) + coalesce(cardinality(v_decision.blocked), 0) < cardinality(p_tasks)
		into blocked, keys, capacities, v_waits, v_ids, v_rows, skipped
		from unnest(v_decision.fitting) t;
		if blocked is not null or skipped then
			capacities := pgqueue._keep_requesters(capacities, v_ids);
		end if;
	end if;

	-- 4. Start the tasks, and record that.
	if v_rows is not null then
		started := (pgqueue._start_tasks(v_namespace, p_claim.lease_id, v_now, v_rows, null, true)).tasks;
	end if;
	if v_lists then
		foreach v_capacity in array capacities loop
			continue when v_capacity.free <= cardinality(v_capacity.requesters);
			v_tracked := pgqueue._track_limits(capacities, v_costs, v_now);
			capacities := v_tracked.capacities;
			v_below_limit := v_tracked.below_limit;
			exit;
		end loop;
	end if;
	capacities := pgqueue._save_capacities(v_namespace, capacities, started, v_costs, fence + cardinality(p_tasks), v_now);
	if v_below_limit then
		woken := pgqueue._wake_tasks(v_namespace, pgqueue._successors(v_namespace, capacities, p_tasks, started, v_now), true);
	end if;
	if v_costs is not null or blocked is not null then
		if v_costs is not null or exists (select from unnest(blocked) t where cardinality(t.keys) > 1) then
			perform pgqueue._reserve_slots(v_namespace, v_asked, array(select t.id from unnest(p_tasks) t except select unnest(v_ids)),
				v_waits, v_now);
			woken := woken || pgqueue._wake_fitting(v_namespace,
				array(select r.key from unnest(capacities) r where cardinality(r.wait_lists) > 0), v_read, v_now);
			return;
		end if;
	end if;

	-- 5. Pass on the capacity that is left. Without costs and new reservations, that needs no second reading of the keys.
	foreach v_capacity in array capacities loop
		continue when cardinality(v_capacity.wait_lists) = 0 or v_capacity.free <= cardinality(v_capacity.requesters);
		v_capacity.free := v_capacity.free - cardinality(v_capacity.requesters);
		v_capacity.budget := v_capacity.budget - cardinality(v_capacity.requesters);
		v_capacity.first_id := case when v_capacity.first_id <> all (v_capacity.requesters) then v_capacity.first_id end;
		v_spare := v_spare || v_capacity;
	end loop;
	if v_spare is not null then
		woken := woken || pgqueue._wake_tasks(v_namespace, pgqueue._tasks_to_wake(v_namespace, v_spare, v_read, v_now), true);
	end if;
end
$$;
