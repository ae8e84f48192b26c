-- Returns a SQL command, in backticks, that diagnose can suggest as the remedy for a problem. The command calls p_function for up to 10,000
-- tasks of type p_task_name that have one of p_statuses. p_statuses is an array literal such as '{FAILED,LOST}'.
-- p_function is retry or, for READY tasks, discard. Neither command fails because of a single task's state.
-- Sorting by the result makes every call happen before the first row is sent, so a client's row limit cannot cut the retry short.
-- count would do that too, but released CLIs recognize the command by its first words.
create or replace function pgqueue._bulk_command(p_function text, p_statuses text, p_task_name text, p_namespace text)
returns text
language sql
stable
parallel safe
as $$
select format(
	case p_function
		when 'retry' then '`select pgqueue.retry(i, %1$L) from %2$s f, pgqueue.list_retryable(f.task_ids, %1$L) i order by 1`'
		when 'discard' then '`select pgqueue.discard_many(f.task_ids, namespace => %1$L) from %2$s f`'
	end,
	p_namespace,
	format('pgqueue.find_tasks(%L, %L, max_tasks => 10000, time_limit => ''1 minute'', namespace => %L)',
		p_statuses, p_task_name, p_namespace))
$$;
