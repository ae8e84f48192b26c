-- Whether a task can be claimed once it is due. The result is stored in the column task.claimable, which is the predicate of the partial
-- index task_claim_idx. The one exception is a task that has been woken in the wait list of a resource key (see _blocked_by).
create or replace function pgqueue._claimable(p_status pgqueue.task_status, p_waits_for text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_status = 'READY' and p_waits_for is null $$;
