-- Claims due tasks of one queue, the higher priority first, then by due time and id. It reads one range of the index for each priority, so
-- that tasks that are not due yet are never walked. From the first priority that has fairness keys, _claim_fairly takes over.
--
-- p_task_names: the task types to claim; null for all. p_floor: see _suspect_floor.
-- p_priority, p_after, p_after_id: a position in the queue. Tasks of its priority that come before it are not looked at, and of higher
-- priorities not those that were due before p_seen. A position without p_after_id is a priority that has fairness keys.
create or replace function pgqueue._claim_queue(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer default null, p_after timestamptz default null, p_after_id uuid default null, p_seen timestamptz default null)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	v_claimed pgqueue._claimed;
begin
	-- A priority with fairness keys appears in level as 1000 less, which ends the recursion and matches no task. Its first index entry shows it, because
	-- lane u sorts last. While an upgrade is still building that index, ordering by lane would sort the whole queue.
	with recursive level (priority) as (
		select 101
		where not exists (select from pgqueue.queue q where q.namespace = p_namespace and q.name = p_queue and q.paused_at is not null)
		union all
		select coalesce((
				select case when t.lane = 'u' then t.priority else t.priority - 1000 end
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority < l.priority
					and t.priority > case when l.priority > p_priority then p_priority else -101 end
				order by t.priority desc, case when pgqueue._lanes_indexed() then t.lane end
				limit 1
			), case when l.priority > p_priority then p_priority - 1000 * num_nulls(p_after_id) end)
		from level l
		where l.priority is not null
	), candidate as materialized (
		select c.place
		from level l
		cross join lateral (
			select t.ctid as place
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = l.priority and t.lane = 'u' and t.run_after <= p_now
				and (p_task_names is null or t.name = any (p_task_names)) and (t.crash_limit > p_floor) is not false
				and (t.run_after, t.id) > (case when l.priority = p_priority then p_after when l.priority > p_priority then p_seen else '-infinity' end,
					case when l.priority = p_priority then p_after_id else '00000000-0000-0000-0000-000000000000' end)
				and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			order by t.run_after, t.id
			limit p_limit
			for no key update skip locked
		) c
		where l.priority < 101
		limit p_limit
	), claimed as (
		-- ctid is a row's physical place. It can be used here because a locked row does not move.
		update pgqueue.task_live t
		set status = 'RUNNING', claimable = false, attempt = t.attempt + 1, started_at = p_now,
			lease_id = p_lease_id, lease_number = pgqueue._next_lease_number(t.lease_number, pgqueue._timeline()), cancel_requested_at = null
		from candidate c
		where t.namespace = p_namespace and t.ctid = c.place
		returning row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority, t.attempt, t.max_attempts, t.lease_number,
			(t.policy ->> 'timeout')::bigint * interval '1 millisecond', t.run_after, t.scheduled_at, t.created_at, t.started_at, null)::pgqueue.claimed_task as task,
			t.resource_keys is not null as limited, t.crash_limit is not null as suspect, t.attempt >= t.max_attempts as last_attempt, t.priority, t.run_after, t.id,
			pgqueue._mark_claim(t.xmin)
	)
	select coalesce(array_agg(c.task order by c.priority desc, c.run_after, c.id), '{}'), bool_or(c.limited), bool_or(c.suspect), bool_or(c.last_attempt),
		-- Repeating an aggregate is free, and count(*) would add 1% to a claim.
		case when cardinality(array_agg(c.task order by c.priority desc, c.run_after, c.id)) is distinct from p_limit
			then (select l.priority + 1000 from level l where l.priority < -101) end, null::boolean
	into v_claimed
	from claimed c;
	if v_claimed.keyed_priority is not null then
		return pgqueue._claim_fairly(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, p_priority, v_claimed);
	end if;
	return v_claimed;
end
$$;
