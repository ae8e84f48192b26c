-- Whether the work of a failure task with this status and lease number may have been done. It is false only for a READY task that was never
-- claimed. It is true even for a task that ended without running, because an operator, or that task's own failure task, may have done the
-- work instead. It tests the lease number, which every claim increases, and not started_at, which _unclaim clears.
create or replace function pgqueue._may_have_run(p_status pgqueue.task_status, p_lease_number integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status <> 'READY' or p_lease_number > 0 $$;
