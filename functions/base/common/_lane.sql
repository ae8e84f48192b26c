-- Computes the column task.lane. Within each queue and priority, the index task_claim_idx is sorted by lane, so the tasks of one lane form
-- a contiguous range (see "Claims" in README.md). The lanes are, in sort order:
--
--   k<key>  the due tasks of one fairness key
--   t       the timer lane: tasks with a fairness key that may not be due yet
--   u       tasks without a fairness key
--
-- p_due is true if the caller knows that the task is due. Passing false is always correct, but if the task has a fairness key, a claim must
-- then move it from the timer lane to its key's lane (see _promote_timers).
create or replace function pgqueue._lane(p_fairness_key text, p_due boolean)
returns text
language sql
immutable
parallel safe
as $$
select case when p_fairness_key is null then {{ template "unkeyed lane" }} when p_due then 'k' || p_fairness_key
	else {{ template "timer lane" }} end
$$;
