-- Whether a task's last attempt failed and a LATEST follower ran instead of its retry. It is DISCARDED, but counts as a failure.
-- This is the predicate of task_history_superseded_idx.
create or replace function pgqueue._superseded_failure(p_superseded_by uuid, p_backoff_until timestamptz, p_attempt integer)
returns boolean
language sql
immutable
parallel safe
as $$ select p_superseded_by is not null and p_backoff_until is not null and p_attempt > 0 $$;
