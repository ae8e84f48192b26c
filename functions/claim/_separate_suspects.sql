-- Keeps suspects (tasks that were running when a worker crashed; see _reap_tasks) and other tasks out of the same batch, because a mixed
-- batch would hide the cause of the next crash. It does nothing unless the tasks just claimed (p_tasks) include a suspect. Then, if the
-- batch has no earlier tasks (p_empty), it keeps the suspects and unclaims the rest of p_tasks. If the batch has earlier tasks, it unclaims
-- the suspects.
--
-- tasks: the tasks that stay claimed. complete: p_tasks included a suspect, so no more tasks may join the batch.
create or replace function pgqueue._separate_suspects(
	p_namespace text, p_tasks pgqueue.claimed_task[], p_empty boolean, out tasks pgqueue.claimed_task[], out complete boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_unclaimed uuid[];
begin
	select coalesce(bool_or(t.suspect), false), array_agg(c.id) filter (where t.suspect <> p_empty) into complete, v_unclaimed
	from unnest(p_tasks) c
	cross join lateral (
		select o.crash_limit is not null as suspect from pgqueue.task_live o where o.namespace = p_namespace and o.id = c.id limit 1
	) t;
	tasks := pgqueue._unclaim_some(p_namespace, p_tasks, case when complete then v_unclaimed end);
end
$$;
