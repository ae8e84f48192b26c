-- Called when a poll has claimed, before it records which worker the next task wakes. A subscriber can change the queues for which the
-- worker waits, and its peers, or ask for an earlier poll. p_queue_slots, p_routine: as in poll. p_unnotified: whether the worker has a
-- free slot and does not listen.
create or replace function pgqueue._on_polled(p_claim pgqueue._claiming, p_queue_slots jsonb, p_routine boolean, p_unnotified boolean)
returns pgqueue._claiming
language plpgsql
volatile
as $$
begin
	if p_unnotified then
		p_claim.next_poll := least(p_claim.next_poll, pgqueue._poll_for_opening(p_claim));
	end if;
	if p_queue_slots is not null then
		return pgqueue._leave_full_queues(p_claim, p_queue_slots, p_routine);
	end if;
	return p_claim;
end
$$;
