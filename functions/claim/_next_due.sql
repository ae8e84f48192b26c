-- When the first claimable task of these queues and types (null for all) becomes due after p_after, or null. Skips paused queues.
create or replace function pgqueue._next_due(p_namespace text, p_queues text[], p_task_names text[], p_after timestamptz)
returns timestamptz
language plpgsql
stable
as $$
declare
	v_queues text[] := p_queues;
	v_crowded text[];
	v_due timestamptz;
begin
	if '*' = any (v_queues) then
		v_queues := array(select q from pgqueue._every_queue(p_namespace) q);
	end if;
	-- Finding the priorities in use reads the front of the queue. Where claims found that expensive, probe every possible priority instead.
	v_crowded := array(select q from unnest(v_queues) q where current_setting(pgqueue._position_setting(p_namespace, q), true) <> '');
	with recursive level (name, priority) as (
		select q, 101 from unnest(v_queues) q
		union all
		select l.name, case when l.name = any (v_crowded) then l.priority - 1 else (
			select t.priority::integer
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = l.name and t.claimable and t.priority < l.priority
			order by t.priority desc
			limit 1) end
		from level l
		where l.priority > -100
	)
	select min(n.run_after) into v_due
	from level q
	cross join (values ('t'), ('u')) a (lane) -- the other lanes hold only due tasks
	cross join lateral (
		select s.run_after
		from (
			select t.run_after, t.name
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = q.name and t.claimable and t.priority = q.priority and t.lane = a.lane and t.run_after > p_after
			order by t.run_after
			limit 1000
		) s
		where (s.name = any (p_task_names)) is not false
			and not exists (select from pgqueue.queue o where o.namespace = p_namespace and o.name = q.name and o.paused_at is not null)
		limit 1
	) n
	where q.priority <= 100;
	return v_due;
end
$$;
