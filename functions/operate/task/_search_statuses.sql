-- Returns those of p_statuses that a task can have if it matches these filters of find_tasks.
create or replace function pgqueue._search_statuses(p_statuses text[], p_discard_reason text, p_awaited_signal text)
returns text[]
language sql
immutable
parallel safe
as $$
select array(
	select s from unnest(p_statuses) s
	where (p_discard_reason is null or s in ('DISCARDED', 'HALTING'))
		and (p_awaited_signal is null or s in ('READY', 'RETRYING', 'SCHEDULED', 'BLOCKED')))
$$;
