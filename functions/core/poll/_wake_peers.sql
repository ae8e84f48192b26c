-- Returns what to notify after a worker has passed its turn in p_queues to the peer p_next. If the worker is leaving due tasks behind for
-- lack of room, that is all workers of these queues. Otherwise it is p_next, if that must set a timer before its next poll.
-- After an exclusive claim it is always p_next, because the other workers could only wait for each other.
create or replace function pgqueue._wake_peers(p_claim pgqueue._claiming, p_queues text[], p_next pgqueue._waiter, p_has_room boolean)
returns text[]
language plpgsql
stable
as $$
declare
	c alias for p_claim;
	v_max_lanes constant bigint := 100::bigint;
	v_ranges constant pgqueue._claim_range[] := coalesce(c.ranges,
		pgqueue._find_ranges(c.namespace, p_queues, coalesce(c.lease_names, c.task_names), c.now, v_max_lanes, true));
	v_first timestamptz;
begin
	select min(r.run_after) into v_first from unnest(v_ranges) r where p_queues && array[r.queue::text, '*'];
	if not p_has_room and c.exclusive is null and (v_first <= pgqueue._now() or cardinality(v_ranges) >= v_max_lanes) then
		return p_queues;
	end if;
	return array_remove(array[pgqueue._waiters_to_wake(array[p_next], c.now, v_first)], null);
end
$$;
