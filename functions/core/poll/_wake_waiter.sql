{{- $neverListened := "p_state = 'away' and c.poll_state = 'away' and c.max_tasks > 0" -}}
-- Returns what to notify for the tasks of p_queue after a poll whose worker has no free slot or has passed its turn. p_waiter: the queue's
-- waiter after p_change (see _waiter_change). p_state: the worker's new lease.poll_state.
--
-- If the worker had the turn and leaves due tasks for lack of slots, that is all workers of the queue, except after an exclusive claim,
-- when they could only wait for each other. Otherwise it is the waiter, if it must act before its next periodic poll.
create or replace function pgqueue._wake_waiter(
	p_claim pgqueue._claiming, p_queue text, p_waiter pgqueue._waiter, p_change text, p_state text)
returns text[]
language plpgsql
stable
as $$
declare
	c alias for p_claim;
	v_due timestamptz;
begin
	if p_waiter.lease_id is null or p_change is distinct from 'leave'
		and (p_waiter.polling or p_waiter.lease_id = c.lease_id or {{ $neverListened }}) then
		return null;
	end if;
	v_due := case when p_change = 'rotate' and c.next_due > c.now then nullif(c.next_due, 'infinity')
		else pgqueue._first_due(c, array[p_queue]) end;
	if p_waiter.lease_id = c.lease_id then -- its row was locked
		return case when v_due < c.now + p_waiter.within or v_due <= c.now then array[p_queue] end;
	elsif p_change = 'leave' and c.exclusive is null and v_due <= pgqueue._now() then
		return array[p_queue];
	end if;
	return nullif(array[pgqueue._waiters_to_wake(array[p_waiter], c.now, v_due)], array[null]);
end
$$;
