-- Returns due tasks that are still blocked although the tasks that they wait for have ended. Such a task waits either for the members of
-- its group, or for its predecessor, which is the earlier task that held the same active key when this task was enqueued (see _supersede).
-- p_limit: bounds the number of tasks that are read (see _dependent_tasks).
-- overdue: true if the task is still blocked only because maintenance is stalled or not running. False if maintenance has missed the task,
-- which is a bug.
create or replace function pgqueue._stuck_tasks(p_namespace text, p_now timestamptz, p_limit integer)
returns table (task_id uuid, details text, overdue boolean)
language plpgsql
stable
as $$
declare
	v_recently constant timestamptz := p_now - interval '1 minute';
	v_maintained_at timestamptz := (select c.due_at from pgqueue.chore c where c.namespace = p_namespace and c.name = 'wake');
	v_maintenance_stalled boolean := (v_maintained_at > p_now - interval '2 minutes') is not true;
	v_ids uuid[];
	v_predecessors uuid[];
begin
	select array_agg(d.id), array_agg(pgqueue._waited_task(d.waits[1])) into v_ids, v_predecessors
	from pgqueue._dependent_tasks(p_namespace, p_limit) d
	where d.run_after <= p_now
		and (pgqueue._is_wait(d.waits[1], 'task') or pgqueue._is_wait(d.waits[1], 'group') and pgqueue._waits_for_members(d.id, d.waits));
	return query
	select i.id, 'all members of its group have ended', s.known
	from unnest(v_ids, v_predecessors) i (id, predecessor)
	cross join lateral (
		select t.status, t.waits_for, t.run_after from pgqueue.task_live t where t.namespace = p_namespace and t.id = i.id limit 1
	) g
	cross join lateral (
		select exists (select from pgqueue.group_check c where c.namespace = p_namespace and c.task_id = i.id)
			or exists (select from pgqueue.group_member m
				where m.namespace = p_namespace and m.state in ('PENDING', 'UNTRACKED') and m.group_id = i.id) as known
	) s
	left join lateral (
		select true as pending
		from pgqueue.group_member m
		cross join lateral (select t.status from pgqueue.task_live t where t.namespace = p_namespace and t.id = m.task_id limit 1) t
		where m.namespace = p_namespace and m.state in ('PENDING', 'UNTRACKED') and m.group_id = i.id and t.status in ('READY', 'RUNNING')
		limit 1
	) p on true
	where i.predecessor is null and g.status = 'READY' and g.waits_for is not null and p.pending is null
		and (not s.known or v_maintenance_stalled and g.run_after < v_recently);
	return query
	select i.id, format('its predecessor %s has ended', i.predecessor), v_maintenance_stalled
	from unnest(v_ids, v_predecessors) i (id, predecessor)
	left join lateral (
		select t.id, t.finished_at from pgqueue.task t where t.namespace = p_namespace and t.id = i.predecessor limit 1
	) p on true
	where i.predecessor is not null
		and case when v_maintenance_stalled then p.id is null or p.finished_at < v_recently
			else p.finished_at < v_maintained_at - interval '1 minute' end;
end
$$;
