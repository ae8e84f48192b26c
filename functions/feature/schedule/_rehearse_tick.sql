-- Returns the error with which a schedule's next tick would be rejected, or null. It enqueues the task, and rolls that back.
create or replace function pgqueue._rehearse_tick(p_schedule pgqueue.schedule)
returns text
language plpgsql
volatile
as $$
declare
	v_receipt pgqueue.receipt;
begin
	v_receipt := pgqueue._enqueue_tick(p_schedule);
	raise exception using errcode = 'PQP00';
exception when sqlstate 'PQP00' then
	return v_receipt.error_message;
end
$$;
