-- For _lock_round: returns where to start reading each lane of one queue and priority. p_ranges: the index ranges of a saved claim position
-- (see "Positions" in README.md). A range whose last_due is null is a single task.
-- Each result has the due time and ID from which to scan its lane, and the IDs of the lane's single tasks. If the lane has only single
-- tasks, the due time is infinity, so that the scan finds nothing. The timer lane and ranges that start after p_now are omitted. Returns
-- null if p_ranges is null.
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
