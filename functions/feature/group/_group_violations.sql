-- Returns a row for each violated invariant of groups, steps and signals, for check_invariants.
create or replace function pgqueue._group_violations(p_namespace text)
returns setof pgqueue.violation
language plpgsql
stable
as $$
begin
	return query
	select p_namespace, 'a group knows the state of its members', m.task_id,
		format('it is %s, but %s in group %s', t.status, m.state, m.group_id)
	from pgqueue.group_member m
	cross join lateral (select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = m.task_id limit 1) t
	where m.namespace = p_namespace and m.state not in ('UNTRACKED', pgqueue._member_state(t.status))
		and not exists (select from pgqueue.group_check c where c.namespace = p_namespace and c.task_id = m.task_id and c.as_member)
	union all
	select p_namespace, 'the task that waits for a group''s members is there', m.group_id, format('a member is %s', m.task_id)
	from pgqueue.group_member m
	left join lateral (
		select t.id from pgqueue.task t where t.namespace = p_namespace and t.id = coalesce(m.parent_id, m.group_id) limit 1) w on true
	where m.namespace = p_namespace and w.id is null
		and not exists (select from pgqueue.group_check c where c.namespace = p_namespace and c.task_id = m.group_id)
		and not exists (select from pgqueue.step_check c where c.namespace = p_namespace and c.task_id = m.parent_id)
	union all
	select p_namespace, 'steps and signals belong to a task', s.task_id, 'the task was deleted without them'
	from (
		select o.task_id from pgqueue.step o where o.namespace = p_namespace
		union select g.task_id from pgqueue.signal g where g.namespace = p_namespace
		except select c.task_id from pgqueue.step_check c where c.namespace = p_namespace
	) s
	where (select true from pgqueue.task t where t.namespace = p_namespace and t.id = s.task_id limit 1) is null
	union all
	select p_namespace, 'a decided wait agrees with its signal', s.task_id, format('the wait for %s is %s', to_jsonb(s.name), s.state)
	from pgqueue.step s
	where s.namespace = p_namespace and s.kind = 'SIGNAL' and (s.state = 'DONE' or s.state = 'TIMED_OUT' and s.signals is null) and (
		select true from pgqueue.signal g
		where g.namespace = p_namespace and g.task_id = s.task_id and g.name = coalesce(s.signals[1], s.name)
			and g.value is not distinct from s.result limit 1) is null;
end
$$;
