-- Keeps suspects and other tasks from sharing a batch. A suspect is a task that was running when its worker crashed (see _reap_tasks). If a
-- mixed batch crashed a worker, it would be unclear whether a suspect was the cause.
--
-- If the tasks that the claim has just taken from p_queue include no suspect, the function changes nothing. Otherwise it unclaims the
-- non-suspects if the batch had no tasks before, and the suspects if it had. No more tasks may then join the batch.
create or replace function pgqueue._separate_suspects(p_claim pgqueue._claiming, p_queue text)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_namespace constant text := c.namespace;
	v_tasks constant pgqueue.claimed_task[] := c.tasks;
	v_was_empty constant boolean := c.remaining = c.max_tasks;
	v_has_suspects boolean;
	v_unclaimed uuid[];
begin
	select bool_or(t.suspect), array_agg(i.id) filter (where t.suspect <> v_was_empty) into v_has_suspects, v_unclaimed
	from unnest(v_tasks) i
	cross join lateral (
		select o.crash_limit is not null as suspect from pgqueue.task_live o where o.namespace = v_namespace and o.id = i.id limit 1
	) t;
	if v_has_suspects then
		c.tasks := pgqueue._unclaim_some(v_namespace, v_tasks, v_unclaimed);
		c.stop_at := c.max_tasks - 1;
		c.notify := c.notify || p_queue;
	end if;
	return c;
end
$$;
