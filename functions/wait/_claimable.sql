-- Whether a task can be claimed once it is due. task.claimable stores the result for the claim index.
create or replace function pgqueue._claimable(p_status pgqueue.task_status, p_waits_for text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status = 'READY' and p_waits_for is null $$;
