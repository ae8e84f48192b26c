-- Returns a lower bound of the due times of the tasks in p_queues that the claim's lease could take, or null if there are none.
create or replace function pgqueue._first_due(p_claim pgqueue._claiming, p_queues text[])
returns timestamptz
language plpgsql
stable
as $$
declare
	c alias for p_claim;
	v_max_lanes constant bigint := 100::bigint;
	v_ranges pgqueue._claim_range[] := c.ranges;
begin
	if v_ranges is null then
		if not pgqueue._may_have_tasks(c.namespace, p_queues) then
			return null;
		end if;
		v_ranges := pgqueue._find_ranges(c.namespace, p_queues, coalesce(c.lease_names, c.task_names), c.now, v_max_lanes, true);
		if cardinality(v_ranges) = v_max_lanes then
			return c.now;
		end if;
	end if;
	return (select min(r.run_after) from unnest(v_ranges) r where p_queues && array[r.queue::text, '*']);
end
$$;
