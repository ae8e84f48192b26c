-- Converts the ranges of a position into a start point for each lane of one queue and priority, for _lock_round. A start point has the due
-- time and ID from which to scan the lane, and the IDs of the tasks in the lane's single-task ranges. Its due time is infinity if the lane
-- has only single-task ranges. The timer lane and ranges that start after p_now are omitted. Returns null if p_ranges is null.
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
