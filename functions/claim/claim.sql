create or replace function pgqueue.claim(
	lease_id uuid,
	queues text[] default null,
	max_tasks integer default null,
	wait_for interval default null,
	namespace text default null,
	prefetch integer default null)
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
	v_order text[];
	v_task_names text[];
	v_most integer := coalesce(claim.max_tasks, 1);
	v_left integer := v_most;
	v_now timestamptz := pgqueue._now();
	v_queue text;
	v_found pgqueue._claimed;
	v_tasks pgqueue.claimed_task[];
	v_woken text[];
	v_suspects uuid[];
	v_floor integer;
	v_unsafe uuid[];
begin
	if v_left not between 1 and 10000 then
		raise exception using errcode = '22023', message = format('max_tasks is %s, it must be from 1 to 10000', v_left);
	elsif claim.prefetch not between 0 and v_most then
		raise exception using errcode = '22023', message = format('prefetch is %s, it must be from 0 to max_tasks (%s)', claim.prefetch, v_most);
	end if;
	-- The row lock keeps the reaper from removing the lease before this claim is committed; it does not hold off a renewal.
	select coalesce(claim.queues, l.queues, array['default']), l.task_names, l.suspects into v_queues, v_task_names, v_suspects
	from pgqueue.lease l
	where l.namespace = v_namespace and l.id = claim.lease_id and l.expires_at > v_now
	for key share;
	if not found then
		raise exception using errcode = 'PQ009', message = format('lease %s is unknown or has expired', claim.lease_id),
			hint = 'Open a new one with pgqueue.open_lease().';
	elsif v_suspects is not null then
		select pgqueue._suspect_floor(cardinality(s.ids), s.lowest) into v_floor from pgqueue._running_suspects(v_namespace, claim.lease_id, null) s;
		if v_floor = 0 then -- they have all ended; later claims need not check again
			update pgqueue.lease l
			set suspects = null
			where l.namespace = v_namespace and l.id = claim.lease_id and l.suspects = v_suspects;
		end if;
	end if;

	v_order := v_queues;
	if '*' = any (v_queues) then -- in random order, so that no queue starves another
		v_order := array_remove(v_queues, '*') || array(select q from pgqueue._every_queue(v_namespace) q order by random());
	end if;
	foreach v_queue in array v_order loop
		for v_round in 1 .. 10 loop
			exit when v_left = 0 or v_unsafe is not null and v_left <= claim.prefetch;
			v_found := pgqueue._claim_from(v_namespace, v_queue, claim.lease_id, v_task_names, v_floor, v_left, v_now);
			v_tasks := v_found.tasks;
			if claim.prefetch > 0 then
				v_unsafe := pgqueue._unsafe_to_prefetch(v_namespace, v_found, v_left - claim.prefetch);
				if v_unsafe is not null then
					v_tasks := pgqueue._put_back(v_namespace, v_tasks, v_unsafe);
					perform pgqueue._notify(v_namespace, v_queue); -- other workers skipped them while they were locked
				end if;
			end if;
			if v_found.suspects then
				select i.tasks, i.floor into v_tasks, v_floor from pgqueue._isolate_suspects(v_namespace, claim.lease_id, v_tasks) i;
			end if;
			if v_found.limited then
				select a.tasks, a.woken into v_tasks, v_woken from pgqueue._admit(v_namespace, v_tasks, v_now) a;
				perform pgqueue._notify(v_namespace, q) from unnest(v_woken) q;
			end if;
			return query select t.* from unnest(v_tasks) t;
			v_left := v_left - cardinality(v_tasks);
			exit when cardinality(v_tasks) = cardinality(v_found.tasks);
			-- Tasks that may not start have made way for others. Look for these, but not without end: the next claim goes on.
			if v_round = 10 then
				perform pgqueue._notify(v_namespace, v_queue);
			end if;
		end loop;
	end loop;
	if claim.wait_for > interval '0' and v_left = v_most then
		perform pgqueue._announce(v_namespace, v_queues, claim.wait_for);
	elsif claim.wait_for = interval '0' and v_left < v_most then
		perform pgqueue._notify(v_namespace, q) from pgqueue._hush(v_namespace, v_queues, v_left > 0, v_task_names) q;
	end if;
end
$$;
comment on function pgqueue.claim is
'Takes due READY tasks under a lease and returns them RUNNING: queues in the order given, in each the higher priority first, then the earlier due time. (While another session holds an old snapshot, or very many tasks of other types wait in the queue, a new task that belongs at the front may be found up to a second late.) Waits for no lock: rows that others hold are passed over, so two claimers never get one task.
lease_id: from open_lease. queues: default those of the lease, or else {default}; * stands for every queue, each in its turn, after those that are named; paused ones give nothing. Tasks of types that the lease does not have stay as they are. max_tasks: 1 to 10000, default 1. wait_for: for a worker that listens for notifications. When the claim finds nothing, enqueues to these queues notify channel ''pgqueue:<namespace>'' with the queue''s name (* where you asked for every queue) for this long; claim once more before you wait, for what came in between. 0: you claim again within milliseconds anyway, so enqueues need not notify, until a claim returns max_tasks; default: change nothing. namespace: default ''default''.
prefetch: how many of max_tasks the worker cannot start immediately; default 0. For those it gets no last attempt, no task with resource keys and none that was in a crash, so claim again if all free slots were filled.
Tasks that were in repeated crashes are given to one lease only a few at a time, see reap_lost.
Run it at READ COMMITTED; at stricter levels claims that meet in a queue fail with 40001. Errors: PQ009 the lease has expired or is unknown, 22023 bad argument.';
