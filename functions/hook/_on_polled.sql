-- Called when a poll has claimed, before it records which worker the next task wakes. A subscriber can change the queues for which the
-- worker waits, and its peers. p_queue_slots: that argument of poll.
create or replace function pgqueue._on_polled(p_claim pgqueue._claiming, p_queue_slots jsonb)
returns pgqueue._claiming
language plpgsql
volatile
as $$
begin
	return pgqueue._leave_full_queues(p_claim, p_queue_slots);
end
$$;
