-- Returns p_task_ids, newest first, without the failure tasks and their descendants. It looks upward from the tasks, so that its cost does
-- not depend on how many other children their parents have.
create or replace function pgqueue._without_failure_tasks(p_namespace text, p_task_ids uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_family uuid[] := p_task_ids; -- the tasks and their ancestors
	v_level uuid[] := p_task_ids;
	v_edges pgqueue.wait_edge[];
	v_omitted uuid[];
begin
	perform from pgqueue.failure_record r where r.namespace = p_namespace order by r.task_id desc limit 1;
	if not found then
		return p_task_ids;
	end if;
	while v_level <> '{}' loop
		v_edges := v_edges
			|| array(select e from unnest(pgqueue._memberships(p_namespace, v_level, true, null, null, null)) e where e.kind = 'child');
		v_level := array(select e.task_id from unnest(v_edges) e except select unnest(v_family));
		v_family := v_family || v_level;
	end loop;
	v_level := array(select e.task_id from unnest(pgqueue._failure_edges(p_namespace, v_family, false)) e);
	while v_level <> '{}' loop
		v_omitted := v_omitted || v_level;
		v_level := array(
			select e.awaited_id from unnest(v_edges) e where (e.task_id in (select unnest(v_level))) is true
			except select unnest(v_omitted));
	end loop;
	return array(select unnest(p_task_ids) except select unnest(v_omitted) order by 1 desc);
end
$$;
