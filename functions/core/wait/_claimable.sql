-- Whether a task can be claimed once it is due. The result is stored in the column task.claimable, which is the predicate of the partial
-- index task_claim_idx.
create or replace function pgqueue._claimable(p_status pgqueue.task_status, p_waits_for text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status = 'READY' and p_waits_for is null $$;
