-- Returns a warning if max_backoff shortens even the first retry's delay, or else null. A null argument stands for the default. The text
-- has neither value: clients log each text once, and a producer may compute the values for each task.
create or replace function pgqueue._backoff_warning(p_task_name text, p_backoff interval, p_max_backoff interval)
returns text
language sql
stable
parallel safe
as $$
select case when p_backoff > coalesce(p_max_backoff, interval '1 hour') then
	format('type %s: backoff is above max_backoff, which is 1 hour by default, so each retry waits only for max_backoff. '
		'Raise max_backoff, or lower backoff', to_jsonb(p_task_name))
end
$$;
