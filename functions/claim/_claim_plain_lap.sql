-- The fast path of _claim_lap for a namespace without weights: claims one task from each of the next p_limit lanes.
--
-- With many keys, the work per lane dominates a claim. Here it is one index probe, which also locks the task.
-- The results are those of _claim_lap, but heads is null unless the lap visited every lane.
create or replace function pgqueue._claim_plain_lap(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz, p_priority integer, p_lane text,
	out tasks pgqueue.claimed_task[], out limited boolean, out suspects boolean, out last_attempts boolean, out lane text, out served integer, out round integer,
	out heads pgqueue._lane_head[])
returns record
language plpgsql
volatile
as $$
declare
	v_start constant text := case when p_lane = 'u' then '' else p_lane end;
begin
	-- The keys after the cursor come first (their lanes all sort before l), then lane u, then the keys up to the cursor.
	with recursive scanned (lane, last_lane, place) as (
		select v_start collate "C", text 'l' collate "C", null::tid
		union all
		select coalesce(n.lane, ''), case when n.lane is null then v_start else s.last_lane end, coalesce(n.place, (
				select t.ctid
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.lane = 'u' and t.run_after <= p_now
					and (p_task_names is null or t.name = any (p_task_names)) and (t.crash_limit > p_floor) is not false
					and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
				order by t.run_after, t.id
				limit 1
				for no key update skip locked))
		from scanned s
		left join lateral (
			-- "is true" keeps the due time out of the index conditions, each of which is tested on the rest of the page.
			select t.lane, t.ctid as place
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.lane > s.lane and t.lane <= s.last_lane
				and (t.run_after <= p_now) is true and (p_task_names is null or t.name = any (p_task_names)) and (t.crash_limit > p_floor) is not false
				and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			order by t.lane, t.run_after, t.id
			limit 1
			for no key update skip locked
		) n on true
		where n.lane is not null or s.last_lane = 'l'
	), candidate as materialized (
		select s.place from scanned s where s.place is not null limit p_limit
	), claimed as (
		-- As in _claim_queue.
		update pgqueue.task_live t
		set status = 'RUNNING', claimable = false, attempt = t.attempt + 1, started_at = p_now,
			lease_id = p_lease_id, lease_number = pgqueue._next_lease_number(t.lease_number, pgqueue._timeline()), cancel_requested_at = null
		where t.namespace = p_namespace and t.ctid = any (array(table candidate))
		returning row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority, t.attempt, t.max_attempts, t.lease_number,
			(t.policy ->> 'timeout')::bigint * interval '1 millisecond', t.run_after, t.scheduled_at, t.created_at, t.started_at, null)::pgqueue.claimed_task as task,
			t.resource_keys is not null as limited, t.crash_limit is not null as suspect, t.attempt >= t.max_attempts as last_attempt, t.lane, t.run_after, t.id,
			pgqueue._mark_claim(t.xmin)
	)
	select coalesce(array_agg(c.task order by c.lane <= v_start, c.lane), '{}'), bool_or(c.limited), bool_or(c.suspect), bool_or(c.last_attempt),
		coalesce(max(c.lane) filter (where c.lane <= v_start), max(c.lane)), 1, nullif(count(*), 0)::integer,
		case when (select count(*) from candidate) < p_limit then (select array_agg(row(h.lane, h.run_after, h.id)::pgqueue._lane_head) from claimed h) end
	into tasks, limited, suspects, last_attempts, lane, served, round, heads
	from claimed c;
end
$$;
