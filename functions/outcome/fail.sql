create or replace function pgqueue.fail(
	task_id uuid,
	lease_number integer,
	error text,
	error_type text default null,
	error_trace text default null,
	retry_after interval default null,
	discard boolean default null,
	namespace text default null,
	wait boolean default null)
returns pgqueue.failure
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('fail', fail.namespace);
	v_failure pgqueue.failure;
begin
	if not fail.wait then
		perform from pgqueue.task t
		where t.namespace = v_namespace and t.id = fail.task_id and t.lease_number = fail.lease_number
		for no key update nowait;
	end if;
	select f.* into v_failure
	from pgqueue.fail_many(array[fail.task_id], array[fail.lease_number], array[fail.error], array[fail.error_type],
		array[fail.error_trace], array[fail.retry_after], array[fail.discard], v_namespace) f;
	return v_failure;
end
$$;
comment on function pgqueue.fail is
'Ends an attempt with an error. With attempts left the task goes back to READY, after retry_after or else its backoff (doubled with each attempt, plus or minus 10 %), at most 3650 days; on the last it is FAILED. discard => true, or an earlier cancel, makes it DISCARDED at once. A task with a LATEST follower is DISCARDED instead of READY. The active key stays held while the task is READY.
error, error_trace: kept with the attempt, the first 65,536 characters of each. error_type: the class or kind of the error, such as ''TimeoutError'', by which people and programs tell failures apart; the first 200 characters are kept; default none. lease_number: as claimed. wait: false does not wait for a transaction that has locked the task, such as that of a stuck handler; default true.
Returns the new status, or result = LEASE_LOST when the task has moved on or is settled: nothing was changed. A worker whose task was given up as LOST may still report the error: the task becomes FAILED and is not retried. Errors: 22023 negative retry_after, 55P03 the task is locked and wait is false.';
