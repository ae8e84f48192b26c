{{- /* Longer than a claim takes on an idle server, but well below "key wait". */ -}}
{{- $slowClaim := "interval '20 ms' + interval '0.1 ms' * cardinality(p_tasks)" -}}
{{- /* How far the second round of a claim looks for a backlog. It is little, because most sets of blocked tasks are small. */ -}}
{{- $firstBulk := 50 -}}
{{- /* How far the third round looks. Other claims wait for the keys meanwhile. */ -}}
{{- $fullBulk := 700 -}}
{{- /* A claim that has blocked this many tasks commits, because others may be waiting for its keys. */ -}}
{{- $commitAfter := "greatest(256, 10 * c.max_tasks)" -}}
-- Applies the limits of resource keys to p_tasks, which a claim has picked from p_queue but not started (see README.md). It starts those
-- that fit, and returns the claim with only started tasks in its field "tasks". p_round: see _screen_claim.
create or replace function pgqueue._admit(p_claim pgqueue._claiming, p_queue text, p_tasks pgqueue._candidate[], p_round integer)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_only_limited constant boolean := cardinality(p_tasks) = cardinality(c.tasks);
	v_more constant boolean := cardinality(c.tasks) + coalesce(c.prefetch, 0) >= c.remaining or c.queue_limits is not null;
	v_alone boolean;
	v_result record;
	v_limit integer;
	v_bulk boolean;
	v_left text[];
	v_moved pgqueue._ended_task[];
	v_woken text[];
	v_task pgqueue.claimed_task;
	v_started pgqueue.claimed_task[];
	v_tasks pgqueue.claimed_task[] := array[]::pgqueue.claimed_task[];
	v_next integer := 1;
begin
	-- Take the peer lock (see _await_peer_lock) if the tasks come from wait lists, or if this claim is slow. Slow claims that overlap would
	-- take each other for stalled, and blocking their keys' tasks would slow the server further.
	if v_only_limited and ((p_tasks[1 + cardinality(p_tasks) / 2]).wait_key is not null
		or pgqueue._now() - c.now > {{ $slowClaim }}) then
		v_alone := pgqueue._take_peer_lock(c.peer_lock);
		if not v_alone and c.queued is null then -- a peer has taken it since this poll began, so come back and wait for it
			c.tasks := v_tasks;
			c.exclusive := true;
			c.yielding := true;
			c.next_poll := interval '0';
			return c;
		end if;
	end if;
	v_result := pgqueue._serve_keys(c, p_tasks, p_round);

	-- Also take it if claims are piling up on a key that they share.
	if v_result.slow and v_only_limited and (p_tasks[1]).keys && (p_tasks[cardinality(p_tasks)]).keys then
		v_alone := pgqueue._take_peer_lock(c.peer_lock);
	end if;
	v_started := v_result.started;
	foreach v_task in array c.tasks loop
		if v_task.resource_keys <> '{}' then
			continue when v_task.id is distinct from (v_started[v_next]).id;
			v_task := v_started[v_next];
			v_task.fence := v_result.fence + v_next;
			v_next := v_next + 1;
		end if;
		v_tasks := v_tasks || v_task;
	end loop;
	c.tasks := v_tasks;
	c.exclusive := true;
	c.yielding := v_result.skipped;

	-- A claim that keeps meeting blocked tasks has found a backlog, which it blocks in bulk. Of a fleet's polls, only the one that
	-- holds the peer lock does that. The others would have to step over all its rows, so they come back and wait for it.
	if 2 * cardinality(v_result.blocked) > cardinality(p_tasks) and v_more then
		v_limit := case when p_round = 2 then {{ $firstBulk }} when p_round = 3 then {{ $fullBulk }} end;
		if v_only_limited then
			v_alone := pgqueue._take_peer_lock(c.peer_lock);
		end if;
		if not v_alone then
			c.yielding := true;
		elsif v_limit is not null then
			if pgqueue._block_backlog(c.namespace, c.task_names, v_result.capacities, v_result.blocked, v_result.keys, v_limit, c.now)
					>= {{ $commitAfter }} then
				c.yielding := true;
				c.notify := c.notify || case when c.peer_lock is null then array[p_queue] end;
			end if;
			v_bulk := true;
		end if;
	end if;

	-- Tasks that have moved to another key's list leave their slots to those behind them, or no claim would come back for these. Where
	-- another worker's tasks are ahead, nothing is moved in bulk, so the number of woken tasks doubles with each round instead.
	if v_result.blocked is not null then
		select array_agg(distinct b.wait_key),
			array_agg(row(b.id, /* lock_key */ null, /* resource_keys */ array[b.wait_key], /* grouped */ null,
				/* sequence_status */ null, c.lease_id, b.run_after)::pgqueue._ended_task)
		into v_left, v_moved
		from unnest(v_result.blocked) b where b.wait_key is not null and b.wait_key <> all (v_result.keys);
		if v_left is not null then
			v_woken := (pgqueue._wake_past_front(c.namespace, v_left, v_moved || v_moved, c.now, true)).woken
				|| pgqueue._wake_fitting(c.namespace, case when v_bulk then v_left end, {{ template "lookahead" "c.max_tasks" }}, c.now);
		end if;
	end if;
	if v_result.woken || v_woken is not null then
		c.notify := c.notify || v_result.woken || v_woken;
		c.unblocked := true;
	end if;
	if c.yielding then -- other claims have passed the tasks that this one locked and left
		c.next_poll := interval '0';
		c.notify := c.notify || array(select q from pgqueue._queues_to_notify(c.namespace, p_queue, c.now, c.now) q);
	end if;
	return c;
end
$$;
