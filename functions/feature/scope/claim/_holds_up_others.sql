{{- /* The answer only chooses between two waits, so a sample of the queue is enough: this many lanes and tasks. */ -}}
{{- $maxLanes := 100 -}}
{{- $maxTasks := 1000 -}}
-- Returns whether a claim that waits for the resource keys p_keys has other tasks, or could take one that needs none of them.
create or replace function pgqueue._holds_up_others(p_claim pgqueue._claiming, p_keys text[])
returns boolean
language plpgsql
stable
as $$
declare
	c alias for p_claim;
	v_namespace constant text := c.namespace;
	v_task_names constant text[] := c.task_names;
	v_now constant timestamptz := c.now;
	v_ranges pgqueue._claim_range[];
begin
	if c.remaining < c.max_tasks or exists (select from unnest(c.tasks) t where (p_keys && t.resource_keys) is not true) then
		return true;
	end if;
	v_ranges := coalesce(c.ranges, pgqueue._find_ranges(v_namespace, c.queues, v_task_names, v_now, {{ $maxLanes }}, true));
	perform from (select r.* from unnest(v_ranges) r order by r.last_due is null limit {{ $maxLanes }}) r
	cross join lateral (
		select o.resource_keys, o.name, o.policy, o.xmin as created_by, o.xmax as locked_by, o.tableoid as table_id, o.ctid as row_id
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.queue = r.queue and o.claimable and o.priority = r.priority and o.lane = r.lane
			and (o.run_after, o.id) >= (r.run_after, r.id) and o.run_after <= least(v_now, coalesce(r.last_due, r.run_after))
		order by o.run_after, o.id
		limit case when r.last_due is null then 1 else {{ $maxTasks }} / least(cardinality(v_ranges), {{ $maxLanes }}) end
	) t
	where (p_keys && t.resource_keys) is not true and (t.name = any (v_task_names)) is not false
		and pgqueue._is_capable(v_task_names, t.policy) and pgqueue._lockable(t.created_by, t.locked_by, t.table_id, t.row_id)
	limit 1;
	return found;
end
$$;
