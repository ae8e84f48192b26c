-- Returns where _lock_round should start reading each lane (see _lane) of one queue and priority, or null if p_ranges is null.
-- p_ranges: the index ranges of a saved claim position (see "Positions" in README.md). A range whose last_due is null covers a single task.
--
-- Each element of the result has a lane, the due time and ID from which to scan it, and the task IDs of its single-task ranges. If a lane
-- has only single-task ranges, the due time is infinity, so that the scan finds nothing. Ranges that start after p_now are ignored, and so
-- is the timer lane, which holds the tasks with a fairness key that may not be due yet.
create or replace function pgqueue._lane_heads(p_ranges pgqueue._claim_range[], p_queue text, p_priority integer, p_now timestamptz)
returns pgqueue._lane_start[]
language plpgsql
immutable
strict
as $$
begin
	return array(
		select row(r.lane, coalesce(min(r.run_after) filter (where r.last_due is not null), 'infinity'),
			(array_agg(r.id order by r.last_due))[1], array_agg(r.id order by r.run_after, r.id) filter (where r.last_due is null)
		)::pgqueue._lane_start
		from unnest(p_ranges) r
		where r.queue = p_queue and r.priority = p_priority and r.lane <> {{ template "timer lane" }} and r.run_after <= p_now
		group by r.lane);
end
$$;
