-- Whether the work of a failure task with this status and lease number may have been done. It is false only for a READY task that was never
-- claimed. Even a task that ended without running counts, because an operator, or a failure task of its own, may have done the work. A
-- claim is detected by the lease number, because _unclaim clears started_at.
create or replace function pgqueue._may_have_run(p_status pgqueue.task_status, p_lease_number integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status <> 'READY' or p_lease_number > 0 $$;
