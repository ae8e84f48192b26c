-- The command that calls a function for each task of a type in one of these states, to be copied from a remedy.
create or replace function pgqueue._each_found(p_function text, p_statuses text, p_task_name text, p_namespace text)
returns text
language sql
stable
parallel safe
as $$
select format('`select pgqueue.%s(i, %4$L) from pgqueue.find_tasks(%2$L, %3$L, max_tasks => 10000, time_limit => ''1 minute'', namespace => %4$L) f, unnest(f.task_ids) i`',
	p_function, p_statuses, p_task_name, p_namespace)
$$;
