-- Returns the tasks of the workflow of p_task_id. Unless p_failure_tasks is true, it leaves out the failure tasks and their descendants.
create or replace function pgqueue._workflow_tasks(p_namespace text, p_task_id uuid, p_failure_tasks boolean)
returns uuid[]
language plpgsql
stable
as $$
declare
	v_ids uuid[] := pgqueue._reachable_tasks(p_namespace, array[p_task_id], null, 'WORKFLOW', null);
	v_level uuid[];
begin
	if not p_failure_tasks then
		v_level := array(select e.task_id from unnest(pgqueue._failure_edges(p_namespace, v_ids, false)) e);
	end if;
	while v_level <> '{}' loop
		v_ids := array(select unnest(v_ids) except select unnest(v_level) order by 1);
		v_level := array(
			select e.awaited_id from unnest(pgqueue._child_edges(p_namespace, v_level, false, true, null, null)) e
			intersect select unnest(v_ids) order by 1);
	end loop;
	return v_ids;
end
$$;
