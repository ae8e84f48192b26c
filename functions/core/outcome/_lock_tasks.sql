-- Locks the tasks for which a worker reports a batch of outcomes. To prevent deadlocks, all such batches lock their tasks in ID order.
--
-- It skips a task whose lease number has changed, because the worker no longer owns that task and could deadlock with the new owner. It
-- also skips READY tasks. A task is READY if the worker resends a failure or snooze that was already recorded. That task needs no change,
-- so the worker should not wait for a producer that may have locked it.
--
-- The caller must read the rows in a later statement, to see what other transactions committed while this function waited for locks.
create or replace function pgqueue._lock_tasks(p_namespace text, p_ids uuid[], p_lease_numbers integer[])
returns void
language plpgsql
volatile
as $$
begin
	perform
	from (select i.id, i.number from unnest(p_ids, p_lease_numbers) i (id, number) order by i.id) u
	cross join lateral (
		select from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = u.id and t.lease_number = u.number and t.status <> 'READY'
		limit 1
		for no key update
	) t;
end
$$;
