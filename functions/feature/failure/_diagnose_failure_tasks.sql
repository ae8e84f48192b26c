-- Reports each task type that handles another type's failures (it is named in task_type.on_failure) and itself has FAILED or LOST tasks.
-- Even one such task causes a finding, because it means that another task's failure was never handled.
create or replace function pgqueue._diagnose_failure_tasks(p_namespace text)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_names text[];
begin
	select array_agg(distinct y.on_failure) into v_names from pgqueue.task_type y
	where y.namespace = p_namespace and y.on_failure is not null;
	if v_names is null then
		return;
	end if;
	return query
	select 'failures', 'WARNING'::pgqueue.severity, p_namespace,
		format('Failure tasks of type %s did not succeed (%s FAILED or LOST), so the failures that they are for remain unhandled.',
			f.name, f.tasks) collate "default",
		format('`pgqueue errors` shows the cause. Discard the tasks that you have handled yourself. '
			'Fix the cause, and retry the rest: `%s`.',
			a.retry ->> 'statement') collate "default",
		jsonb_build_array(a.retry)
	from (
		select o.name, sum(o.tasks) as tasks
		from (
			select t.name, 1::bigint as tasks
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.lease_id is not null and t.status in ('FAILED', 'LOST') and t.name = any (v_names)
			union all
			select c.name, c.tasks from pgqueue._archived c
			where c.namespace = p_namespace and c.status in ('FAILED', 'LOST') and c.name = any (v_names)
		) o
		group by o.name
	) f
	cross join lateral pgqueue._action(p_namespace, 'retry',
		jsonb_build_object('statuses', array['FAILED', 'LOST'], 'task_names', array[f.name])) a (retry)
	order by f.name;
end
$$;
