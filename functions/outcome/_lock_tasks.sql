-- Locks the rows of tasks in the order of their ids, as every outcome of many tasks does, so that two of them never wait for each other in a circle. It
-- passes over a task that has another lease number by now: whoever lost it has no order in common with those who have it. What others have just written to
-- these rows is seen only by a later statement: the caller reads them there. A repeated outcome skips READY tasks, which a producer may have locked.
create or replace function pgqueue._lock_tasks(p_namespace text, p_ids uuid[], p_lease_numbers integer[])
returns void
language plpgsql
volatile
as $$
begin
	perform
	from (select i.id, i.number from unnest(p_ids, p_lease_numbers) i (id, number) order by i.id) u
	cross join lateral (
		select from pgqueue.task_live t where t.namespace = p_namespace and t.id = u.id and t.lease_number = u.number and t.status <> 'READY' limit 1 for no key update
	) t;
end
$$;
