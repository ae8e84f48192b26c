-- Builds a finished task's tally: the record of what it adds to the statistics. The task's creation and outcome are included only if the
-- statistics do not have them yet.
-- p_counted: what the statistics already include, as in task.counted: null for nothing, false for the creation, true for the outcome too.
-- p_kept: the change in the number of archived tasks: 1 if the task enters task_history, -1 if it leaves, and otherwise 0.
create or replace function pgqueue._new_tally(
	p_queue text, p_name text, p_status pgqueue.task_status, p_kept integer, p_counted boolean,
	p_created_at timestamptz, p_finished_at timestamptz, p_run_after timestamptz, p_started_at timestamptz)
returns pgqueue._tally
language sql
immutable
parallel safe
as $$
select row(p_queue, p_name, p_status, p_kept, case when p_counted is null then p_created_at end,
	case when p_counted is not true then p_finished_at end, p_run_after,
	case when p_counted is not true then p_started_at end)::pgqueue._tally
$$;
