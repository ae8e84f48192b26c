-- Returns whether a task is in one of the states p_states. A state is either a task status or one of DUE, RETRYING, SCHEDULED and BLOCKED,
-- which are derived from the other columns of a READY task.
-- p_attempt: task.attempt plus task.earlier_failures. The sum matters when a task supersedes a failed one (on_duplicate LATEST) and
-- inherits that task's backoff. The new task has had no attempt of its own, but its earlier_failures makes it count as RETRYING.
create or replace function pgqueue._in_states(
	p_states text[], p_status pgqueue.task_status, p_attempt integer, p_run_after timestamptz, p_waits_for text, p_suspended boolean,
	p_now timestamptz)
returns boolean
language sql
stable
parallel safe
as $$
select p_status::text = any (p_states) or p_status = 'READY' and (
	'RETRYING' = any (p_states) and p_attempt > 0 and p_suspended is not true
	or 'SCHEDULED' = any (p_states) and p_attempt = 0 and p_run_after > p_now and p_suspended is not true
	or 'BLOCKED' = any (p_states) and (p_waits_for is not null or p_suspended is true and p_run_after > p_now)
	or 'DUE' = any (p_states) and p_waits_for is null and p_run_after <= p_now)
$$;
