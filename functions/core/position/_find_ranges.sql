{{- $first := `select t.queue, t.priority::integer, t.lane, t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.claimable
					and (t.name = any (p_task_names) and pgqueue._is_capable(p_task_names, t.policy) or t.run_after > p_now) is not false
					and not (p_all_lanes and pgqueue._past_expiry(t.expires_at, p_now))` -}}
-- Builds the index ranges of a position (see "Positions" in README.md) by scanning task_claim_idx from the front. It returns one range for
-- each lane (see _lane) of p_queues that has unexpired tasks of the types p_task_names (null for all), up to p_limit ranges. A range starts
-- at the lane's first such task, and ends at the lane's latest due time (last_due).
--
-- The filter on p_task_names applies only to tasks that are already due. The ranges cover future tasks of all types, because
-- _register_waiter uses them to find the next task of any type that becomes due.
--
-- If p_all_lanes is false, the function returns a range only for the first lane of each priority. That range has a null last_due, and may
-- start at an expired task.
--
-- The recursive query is a loose index scan: each step jumps to the next lane, priority or queue. Its initial rows have priority 101, which
-- is above the highest valid priority.
create or replace function pgqueue._find_ranges(
	p_namespace text, p_queues text[], p_task_names text[], p_now timestamptz, p_limit bigint, p_all_lanes boolean)
returns pgqueue._claim_range[]
language plpgsql
stable
as $$
declare
	v_all_queues constant boolean := '*' = any (p_queues);
begin
	return array(
		with recursive head (queue, priority, lane, run_after, id) as (
			select q collate "C", 101, text '' collate "C", null::timestamptz, null::uuid
			from unnest(case when v_all_queues then '{""}' else p_queues end) q
			union all
			select n.*
			from head h
			cross join lateral (
				({{ $first }} and p_all_lanes and t.queue = h.queue and t.priority = h.priority and t.lane > h.lane
				order by t.lane, t.run_after, t.id limit 1)
				union all
				({{ $first }} and t.queue = h.queue and t.priority < h.priority
				order by t.priority desc, case when pgqueue._lanes_indexed() then t.lane end, t.run_after, t.id limit 1)
				union all
				({{ $first }} and v_all_queues and t.queue > h.queue
				order by t.queue, t.priority desc, case when pgqueue._lanes_indexed() then t.lane end, t.run_after, t.id limit 1)
				limit 1
			) n
		)
		select row(h.queue, h.priority, h.lane, h.run_after, h.id, (
				select t.run_after
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = h.queue and t.claimable and t.priority = h.priority and t.lane = h.lane
					and p_all_lanes
				order by t.run_after desc
				limit 1)
			)::pgqueue._claim_range
		from head h
		where h.priority <= 100
		limit p_limit);
end
$$;
