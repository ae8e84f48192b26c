-- Claims up to p_limit tasks in one lap: the rest of the current lane's turn, then p_turns turns of each following lane.
-- The query is lazy, so it visits and locks no more than it needs.
--
-- The lanes come from p_heads, or else from a skip scan that ignores tasks due before p_since.
-- An index probe tests every condition on the rest of its page, which dominates the cost. So the skip scan first tries with the fewest conditions,
-- and the task that it finds is locked without a second probe.
-- lane, served: the new cursor. heads: where to continue in the lanes that may have more tasks. round: the sum of their weights.
create or replace function pgqueue._claim_lap(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer, p_lane text, p_served integer, p_turns integer, p_heads pgqueue._lane_head[], p_since timestamptz, p_weighted boolean,
	out tasks pgqueue.claimed_task[], out limited boolean, out suspects boolean, out last_attempts boolean, out lane text, out served integer, out round integer,
	out heads pgqueue._lane_head[])
returns record
language plpgsql
volatile
as $$
declare
	v_nil constant uuid := uuid '00000000-0000-0000-0000-000000000000';
begin
	with recursive scanned (step, lane, run_after, id, place, wrapped) as (
		select 0, p_lane collate "C", p_since, v_nil, null::tid, p_lane = 'u'
		where p_heads is null
		union all
		-- After the last key comes lane u, and then the first key.
		select s.step + 1, coalesce(n.lane, 'u'), coalesce(n.run_after, p_since), coalesce(n.id, v_nil), n.place, s.wrapped or n.lane is null
		from scanned s
		left join lateral (
			select e.lane, e.run_after, e.id, e.place
			from (
				select t.lane, t.run_after, t.id, t.ctid as place, t.name
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
					and t.lane > case when s.lane = 'u' then '' else s.lane end and p_since = '-infinity'
				order by t.lane, t.run_after, t.id
				limit 1
			) e
			where p_task_names is null or e.name = any (p_task_names)
			union all
			(select t.lane, t.run_after, t.id, t.ctid
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.run_after >= p_since
				and t.lane > case when s.lane = 'u' then '' else s.lane end and t.lane < 't' and (p_task_names is null or t.name = any (p_task_names))
			order by t.lane, t.run_after, t.id
			limit 1)
			limit 1
		) n on n.lane < 't' and (not s.wrapped or n.lane <= p_lane)
		where (s.step = 0 or s.lane <> p_lane) and (n.lane is not null or not s.wrapped or p_lane = 'u')
	), visit as (
		select s.step, s.lane, s.run_after, s.id, s.place from scanned s
		union all
		select 0, h.lane, h.run_after, h.id, null from unnest(p_heads) h where h.lane = p_lane
		union all
		select (row_number() over (order by h.lane <= p_lane, h.lane))::integer, h.lane, h.run_after, h.id, null from unnest(p_heads) h
	), candidate as materialized (
		select c.place, v.step, v.lane, w.weight, c.run_after, c.id
		from visit v
		cross join lateral (
			select case when p_weighted then coalesce(
				(select f.weight from pgqueue.fairness_weight f where f.namespace = p_namespace and f.key = substr(v.lane, 2) limit 1),
				(select f.weight from pgqueue.fairness_weight f where f.namespace = p_namespace and f.key = pgqueue._class(substr(v.lane, 2)) limit 1),
				1) else 1 end as weight
			offset 0 -- evaluate it once
		) w
		cross join lateral (
			select h.*
			from (
				select t.ctid as place, t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.ctid = v.place and t.status = 'READY' and t.waits_for is null and t.run_after <= p_now
					and (t.crash_limit > p_floor) is not false and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
				for no key update skip locked
			) h
			union all
			select o.*
			from (
				select t.ctid, t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.lane = v.lane and t.run_after <= p_now
					and (t.run_after, t.id) >= (v.run_after, v.id) and t.ctid is distinct from v.place
					and (p_task_names is null or t.name = any (p_task_names)) and (t.crash_limit > p_floor) is not false
					and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
				order by t.run_after, t.id
				limit p_limit
				for no key update skip locked
			) o
			-- A statement does not skip its own locks, so the current lane comes either first or last.
			limit case when v.step = 0 then greatest(w.weight - p_served, 0) when v.lane = p_lane and p_served < w.weight then 0 else w.weight * p_turns end
		) c
		limit p_limit
	), numbered as (
		select c.place, c.step, c.lane, c.weight,
			(row_number() over (partition by c.step order by c.run_after, c.id))::integer + case when c.step = 0 then p_served else 0 end as served
		from candidate c
	), claimed as (
		-- As in _claim_queue.
		update pgqueue.task_live t
		set status = 'RUNNING', claimable = false, attempt = t.attempt + 1, started_at = p_now,
			lease_id = p_lease_id, lease_number = pgqueue._next_lease_number(t.lease_number, pgqueue._timeline()), cancel_requested_at = null
		from numbered c
		where t.namespace = p_namespace and t.ctid = c.place
		returning row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority, t.attempt, t.max_attempts, t.lease_number,
			(t.policy ->> 'timeout')::bigint * interval '1 millisecond', t.run_after, t.scheduled_at, t.created_at, t.started_at, null)::pgqueue.claimed_task as task,
			t.resource_keys is not null as limited, t.crash_limit is not null as suspect, t.attempt >= t.max_attempts as last_attempt, t.run_after, t.id, c.step, c.lane, c.weight, c.served,
			pgqueue._mark_claim(t.xmin)
	)
	select coalesce(array_agg(c.task), '{}'), bool_or(c.limited), bool_or(c.suspect), bool_or(c.last_attempt),
		(array_agg(c.lane))[count(*)], (array_agg((c.served - 1) % c.weight + 1))[count(*)], (sum(c.weight) filter (where c.served = c.weight * p_turns))::integer,
		array_agg(row(c.lane, c.run_after, c.id)::pgqueue._lane_head) filter (where c.served = c.weight * p_turns)
	into tasks, limited, suspects, last_attempts, lane, served, round, heads
	from (select * from claimed o order by (o.served - 1) / o.weight, o.step, o.served) c;
end
$$;
