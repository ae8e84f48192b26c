-- Returns an upper bound for the IDs of tasks that are past their retention. IDs sort by creation time, and a task is created before it
-- finishes. So a task that finished at least one retention period ago has an ID from at least that long ago.
-- p_retention: the retention of successful tasks. p_failed_retention: the retention of all other tasks. If either is null, the shortest
-- such retention in the namespace is used.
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
