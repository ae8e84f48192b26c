-- Returns, for each of p_task_ids, the failure task that its replacement in the queue p_queues must wait for, or null. A failure task
-- undoes the work that the replacement repeats. But a dead letter would hold it indefinitely: one that is only kept for someone to look
-- at, because it has not started, and is in another queue that is paused.
create or replace function pgqueue._failure_tasks_to_await(p_namespace text, p_task_ids uuid[], p_queues text[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
	v_other_queues text[];
begin
	select array_agg(f.id order by i.ordinal), array_agg(case when not n.needed then f.queue::text end order by i.ordinal)
	into v_ids, v_other_queues
	from unnest(p_task_ids, p_queues) with ordinality i (id, queue, ordinal)
	left join lateral (
		select o.failure_task_id, pgqueue._waits_for_members(o.id, pgqueue._waits(o.waits_for, o.also_waits_for)) as waits
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = i.id
		limit 1
	) t on true
	left join lateral (
		-- The task may be a replacement itself, and still wait for the failure task of its own original.
		select o.task_id from pgqueue.group_member o
		where t.waits and o.namespace = p_namespace and o.group_id between i.id and i.id and o.joined_at = {{ template "need only end" }}
		order by o.group_id
		limit 1
	) m on true
	left join lateral (
		select o.id, o.queue, o.status, o.lease_number from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = coalesce(t.failure_task_id, m.task_id) and o.status in ('READY', 'RUNNING')
		limit 1
	) f on true
	cross join lateral (select pgqueue._may_have_run(f.status, f.lease_number) or f.queue = coalesce(i.queue, 'default')) n (needed);
	-- On Citus, a query of a table cannot call a function that reads another, so this is a second statement.
	return array(
		select case when i.id is null or i.queue is null then i.id
			when pgqueue._unpaused_queues(p_namespace, array[i.queue]) <> '{}' then i.id end
		from unnest(v_ids, v_other_queues) i (id, queue));
end
$$;
