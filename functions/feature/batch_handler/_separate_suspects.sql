-- Keeps suspects and other tasks from sharing a batch. A suspect is a task that was running when its worker crashed (see _reap_tasks). If a
-- mixed batch crashed a worker, it would be unclear whether a suspect was the cause.
--
-- p_tasks are the tasks that were just claimed for the batch, and p_batch_was_empty is true if the batch had no tasks before them. If
-- p_tasks includes no suspect, the function changes nothing. Otherwise it unclaims the non-suspects if p_batch_was_empty is true, and the
-- suspects if it is false.
--
-- OUT tasks: the tasks that stay claimed. OUT complete: true if p_tasks included a suspect, in which case no more tasks may join the batch.
create or replace function pgqueue._separate_suspects(
	p_namespace text, p_tasks pgqueue.claimed_task[], p_batch_was_empty boolean, out tasks pgqueue.claimed_task[], out complete boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_unclaimed uuid[];
begin
	select coalesce(bool_or(t.suspect), false), array_agg(c.id) filter (where t.suspect <> p_batch_was_empty) into complete, v_unclaimed
	from unnest(p_tasks) c
	cross join lateral (
		select o.crash_limit is not null as suspect from pgqueue.task_live o where o.namespace = p_namespace and o.id = c.id limit 1
	) t;
	tasks := pgqueue._unclaim_some(p_namespace, p_tasks, case when complete then v_unclaimed end);
end
$$;
