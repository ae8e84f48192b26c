-- Whether a failure task's work may have been done. If it has ended without a run, its own failure task or an operator may have done it.
-- started_at cannot tell, because a claim clears it when it puts the task back.
create or replace function pgqueue._may_have_run(p_status pgqueue.task_status, p_lease_number integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status <> 'READY' or p_lease_number > 0 $$;
