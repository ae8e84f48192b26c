-- Enqueues a schedule's task for the tick next_at, without waiting for its keys.
create or replace function pgqueue._enqueue_tick(p_schedule pgqueue.schedule)
returns pgqueue.receipt
language plpgsql
volatile
as $$
begin
	return pgqueue._enqueue(p_schedule.namespace,
		pgqueue._parse_item(p_schedule.task || jsonb_build_object('scheduled_at', p_schedule.next_at, 'tick', p_schedule.next_at), 1),
		false);
end
$$;
