{{- $first := `select t.priority::integer, t.lane, t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = h.queue and t.claimable
					and (t.name = any (p_task_names) or t.run_after > p_now) is not false` -}}
-- Scans task_claim_idx from the front, and returns a range for each of up to p_limit lanes that have tasks of these types.
-- Tasks that are not due count whatever their type, for _announce.
create or replace function pgqueue._find_ranges(p_namespace text, p_queues text[], p_task_names text[], p_now timestamptz, p_limit bigint)
returns pgqueue._claim_range[]
language plpgsql
stable
as $$
begin
	if '*' = any (p_queues) then
		p_queues := array(select q from pgqueue._every_queue(p_namespace) q);
	end if;
	return array(
		with recursive head (queue, priority, lane, run_after, id) as (
			select q collate "C", 101, text '' collate "C", null::timestamptz, null::uuid from unnest(p_queues) q
			union all
			select h.queue, n.*
			from head h
			cross join lateral (
				({{ $first }} and t.priority = h.priority and t.lane > h.lane
				order by t.lane, t.run_after, t.id limit 1)
				union all
				({{ $first }} and t.priority < h.priority
				order by t.priority desc, t.lane, t.run_after, t.id limit 1)
				limit 1
			) n
		)
		select row(h.queue, h.priority, h.lane, h.run_after, h.id, (
				select t.run_after
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = h.queue and t.claimable and t.priority = h.priority and t.lane = h.lane
				order by t.run_after desc
				limit 1)
			)::pgqueue._claim_range
		from head h
		where h.priority <= 100
		limit p_limit);
end
$$;
