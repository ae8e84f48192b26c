-- Locks tasks in ID order, as every batch outcome does, to prevent deadlocks. It skips a task whose lease number has changed, because this
-- worker has lost that task and could deadlock with its new owner. It also skips READY tasks: if a worker resends a failure or snooze that
-- was already written, the task is READY again and needs no change, so the worker must not wait for a producer that has locked it.
--
-- The caller must read the rows in a later statement, to see what other transactions committed during the wait.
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
