-- Returns the earliest due time after p_after among the claimable tasks of these queues and types, or null if it finds none. It skips
-- paused queues. It reads at most 1000 tasks per queue, priority and lane (see _lane). If those 1000 all have types that are not in
-- p_task_names, it misses any matching task that is due after them.
--
-- p_task_names: the types, or null for all.
-- p_ranges: the index ranges of a position that covers these queues (see "Positions" in README.md), or null to scan task_claim_idx from the
-- front.
create or replace function pgqueue._next_due(
	p_namespace text, p_queues text[], p_task_names text[], p_after timestamptz, p_ranges pgqueue._claim_range[])
returns timestamptz
language plpgsql
stable
as $$
declare
	v_due timestamptz;
begin
	if p_ranges is null then
		if not pgqueue._may_have_tasks(p_namespace, p_queues) then
			return null;
		end if;
		p_ranges := pgqueue._find_ranges(p_namespace, p_queues, {{ template "every task" }}, p_after, null, false);
	end if;
	select min(n.run_after) into v_due
	from (select distinct r.queue as name, r.priority from unnest(p_ranges) r where p_queues && array[r.queue::text, '*']) q
	-- Only these two lanes (see _lane) can hold tasks that are not due yet.
	cross join (values ({{ template "timer lane" }}), ({{ template "unkeyed lane" }})) a (lane)
	cross join lateral (
		select s.run_after
		from (
			select t.run_after, t.name, t.policy
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = q.name and t.claimable and t.priority = q.priority and t.lane = a.lane
				and t.run_after > p_after
			order by t.run_after
			limit 1000
		) s
		where (s.name = any (p_task_names)) is not false and pgqueue._is_capable(p_task_names, s.policy)
			and (select o.paused_at from pgqueue.queue o where o.namespace = p_namespace and o.name between q.name and q.name
				order by o.name desc limit 1) is null
		limit 1
	) n;
	return v_due;
end
$$;
