-- Whether a failure task's work may have been done. That includes one that ended without running, because its own failure task or an
-- operator may have done the work. It tests the lease number, because _unclaim clears started_at.
create or replace function pgqueue._may_have_run(p_status pgqueue.task_status, p_lease_number integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status <> 'READY' or p_lease_number > 0 $$;
