create or replace function pgqueue.snooze(
	task_id uuid,
	lease_number integer,
	delay interval,
	namespace text default null)
returns pgqueue.write_result
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('snooze', snooze.namespace);
begin
	perform from pgqueue.snooze_many(array[snooze.task_id], array[snooze.lease_number], array[snooze.delay], v_namespace);
	return case when found then 'LEASE_LOST' else 'OK' end::pgqueue.write_result;
end
$$;
comment on function pgqueue.snooze is
'Puts a running task back to READY, due after delay (at most 3650 days), without counting the attempt (DISCARDED when it was asked to stop or has a LATEST follower). The active key stays held. Returns OK, or LEASE_LOST when the task has moved on: nothing was changed. Errors: 22023 bad delay.';
