-- Returns whether the work of a failure task (see _enqueue_failure_tasks) may already have been done, given its status and lease number.
-- The result is false only for a READY task that was never claimed. It is true even for a failure task that ended without running, because
-- an operator, or the failure task's own failure task, may have done the work instead.
--
-- Every claim increases the lease number, so a lease number of 0 proves that the task was never claimed. A null started_at would not prove
-- that, because _unclaim clears it.
create or replace function pgqueue._may_have_run(p_status pgqueue.task_status, p_lease_number integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status <> 'READY' or p_lease_number > 0 $$;
