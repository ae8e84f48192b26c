-- Returns an upper bound for the IDs of tasks that are past their retention. The bound holds because IDs sort by creation time, and a task
-- is created before it ends. p_retention, p_failed_retention: the retention of successful and of other tasks; null selects the shortest
-- that is configured in the namespace.
create or replace function pgqueue._prunable_id_bound(p_namespace text, p_now timestamptz, p_retention interval,
	p_failed_retention interval)
returns uuid
language sql
stable
parallel safe
as $$
select pgqueue._min_id_at(pgqueue._add_delay(p_now, interval '1 millisecond' - pgqueue._normalize_interval(least(
	coalesce(p_retention, pgqueue._shortest_retention(p_namespace, 'SUCCESSFUL')),
	coalesce(p_failed_retention, pgqueue._shortest_retention(p_namespace, 'FAILED'))))))
$$;
