-- Builds a command for a remedy text, which calls p_function for each task of a type that has one of these statuses.
create or replace function pgqueue._bulk_command(p_function text, p_statuses text, p_task_name text, p_namespace text)
returns text
language sql
stable
parallel safe
as $$
select format(
	'`select pgqueue.%s(i, %4$L) from pgqueue.find_tasks(%2$L, %3$L, max_tasks => 10000, time_limit => ''1 minute'', namespace => %4$L) f, '
	'unnest(f.task_ids) i`', p_function, p_statuses, p_task_name, p_namespace)
$$;
