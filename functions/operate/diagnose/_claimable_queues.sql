-- The queues of a namespace that have claimable tasks. The recursion is a loose index scan, which reads one entry per queue.
create or replace function pgqueue._claimable_queues(p_namespace text)
returns setof text
language sql
stable
parallel safe
as $$
with recursive waiting (queue) as (
	(select t.queue from pgqueue.task_live t where t.namespace = p_namespace and t.claimable order by t.queue limit 1)
	union all
	select (select t.queue from pgqueue.task_live t
		where t.namespace = p_namespace and t.claimable and t.queue > w.queue order by t.queue limit 1)
	from waiting w
	where w.queue is not null
)
select w.queue from waiting w where w.queue is not null
$$;
