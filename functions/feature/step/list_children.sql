create or replace function pgqueue.list_children(
	task_id uuid,
	as_of text default null,
	results boolean default null,
	namespace text default null)
returns setof pgqueue.child_task
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_children', list_children.namespace);
	v_group_id uuid;
	v_first jsonb;
	v_others jsonb;
	v_step record;
begin
	if list_children.as_of is not null then
		select s.group_id, s.result -> 'first', s.result -> 'others' into v_group_id, v_first, v_others
		from pgqueue.step s
		where s.namespace = v_namespace and s.task_id = list_children.task_id and s.name = list_children.as_of and s.kind = 'CHILD_WAIT'
			and s.state <> 'WAITING';
		if not found then
			raise exception using errcode = '22023',
				message = format('as_of is %s, but the task has no wait for children with that name that has ended',
					pgqueue._excerpt(to_jsonb(list_children.as_of)));
		end if;
	end if;
	for v_step in
		select s.name::text, s.group_id
		from pgqueue.step s
		where s.namespace = v_namespace and s.task_id = list_children.task_id and s.kind = 'CHILDREN'
			and (s.group_id = v_group_id) is not false
		order by s.number, s.name
	loop
		-- If as_of is given, it names a step in which await_children waited for these children. When the wait ended, that step saved the
		-- ID, status and error of each child that had not succeeded. o.was has these saved values, which are returned instead of the
		-- child's current ones.
		return query
		select v_step.name, c.ordinal, coalesce((o.was ->> 'task_id')::uuid, c.task_id), c.name,
			case when o.was is null then c.status else (o.was ->> 'status')::pgqueue.task_status end,
			(to_jsonb(c.ordinal) = v_first) is true,
			case when o.was is null then c.result end, o.was is null and c.result_lost,
			case when o.was is null then c.error else o.was ->> 'error' end
		from pgqueue._children(v_namespace, v_step.group_id, list_children.results is not false) c
		cross join lateral (select v_others -> c.ordinal::text as was) o
		order by c.ordinal;
	end loop;
end
$$;
comment on function pgqueue.list_children is
'Lists a task''s children, by step and then in the order of their items. Outcomes are kept as long as the task can run or be retried, regardless of the children''s retention. A child that LATEST has superseded is replaced by its follower. Returns no rows for an unknown task.
as_of: the name of a wait that await_children has ended. Only its children are listed, as they were at that moment, so a handler that passes it reads the same in every run. Errors are then shortened to about 1 MB in total. Default: all children as they are now. results: false omits the results; default true. namespace: default ''default''.
Errors: 22023 as_of names no such wait.';
