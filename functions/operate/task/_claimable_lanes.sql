-- Lists up to p_max of the ranges of task_claim_idx that are sorted by due time, as parallel arrays, which are null if there are none.
-- Each recursion is a loose index scan, which reads one entry per value.
-- p_queue: only this queue; null for all.
-- p_lanes: the lanes to return for each priority, even if they are empty (see _lane); null for all that have tasks.
create or replace function pgqueue._claimable_lanes(
	p_namespace text, p_queue text, p_lanes text[], p_max integer, out queues text[], out priorities integer[], out lanes text[])
returns record
language plpgsql
stable
as $$
declare
	v_queues text[] := array[p_queue];
begin
	if p_queue is null then
		v_queues := array(select q from pgqueue._claimable_queues(p_namespace) q limit p_max);
	end if;
	with recursive walk (queue, priority) as (
		select q.name, (
			select t.priority from pgqueue.task_live t
			where t.namespace = p_namespace and t.claimable and t.queue = q.name
			order by t.priority desc limit 1)
		from unnest(v_queues) q (name)
		union all
		select w.queue, (
			select t.priority from pgqueue.task_live t
			where t.namespace = p_namespace and t.claimable and t.queue = w.queue and t.priority < w.priority
			order by t.priority desc limit 1)
		from walk w
		where w.priority is not null
	)
	select array_agg(f.queue), array_agg(f.priority::integer), array_agg(f.lane) into queues, priorities, lanes
	from (
		select w.queue, w.priority, unnest(coalesce(p_lanes, array[''])) as lane from walk w where w.priority is not null limit p_max
	) f;
	if p_lanes is null then
		with recursive walk (queue, priority, lane) as (
			select p.queue, p.priority, p.lane collate "C" from unnest(queues, priorities, lanes) p (queue, priority, lane)
			union all
			select w.queue, w.priority, n.lane
			from walk w
			cross join lateral (
				select t.lane from pgqueue.task_live t
				where t.namespace = p_namespace and t.claimable and t.queue = w.queue and t.priority = w.priority and t.lane > w.lane
				order by t.lane limit 1
			) n
		)
		select array_agg(f.queue), array_agg(f.priority), array_agg(f.lane) into queues, priorities, lanes
		from (select w.* from walk w where w.lane <> '' limit p_max) f;
	end if;
end
$$;
