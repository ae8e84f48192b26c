-- Counts the tasks that wait for the resource key p_key. If p_key is a pattern such as tenant:*, it counts the tasks that wait for any key
-- with that prefix. Counting stops at p_max, unless p_max is null.
create or replace function pgqueue._count_waiting(p_namespace text, p_key text, p_max bigint default null)
returns bigint
language sql
stable
parallel safe
as $$
select count(*)
from (
	select
	from pgqueue.task_live t
	where t.namespace = p_namespace and not t.claimable and t.waits_for >= 'key ' || rtrim(p_key, '*')
		-- ';' is the character after ':', so every key that matches the pattern tenant:* sorts before 'tenant;'.
		and t.waits_for < 'key ' || case when p_key like '%:*' then replace(p_key, ':*', ';') else p_key || ' ' end
	order by t.waits_for, t.queue, t.priority desc, t.run_after, t.id -- This ORDER BY makes the planner use task_wait_idx.
	limit p_max
) w
$$;
