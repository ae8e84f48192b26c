-- Returns whether a task failed its latest attempt and was then not retried, because it expired or was superseded by a newer task with the
-- same active key. Such a task is DISCARDED, but counts as a failure in the statistics and the lists of errors. The parameters are the
-- task's columns; backoff_until is set if its last attempt failed or was lost. The index task_history_unretried_idx has the same predicate.
create or replace function pgqueue._unretried_failure(p_superseded_by uuid, p_expired boolean, p_backoff_until timestamptz,
	p_attempt integer)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_superseded_by is not null or p_expired is true) and p_backoff_until is not null and p_attempt > 0 $$;
