-- For explain_key: returns a hint that the task name may be misspelled. Returns '' if the type is declared, or if one of the newest 5000
-- tasks has that name.
create or replace function pgqueue._unknown_type_hint(p_namespace text, p_task_name text)
returns text
language sql
stable
parallel safe
as $$
select case
	when exists (select from pgqueue.task_type y where y.namespace = p_namespace and y.name = p_task_name)
		or exists (
			select from (select t.name from pgqueue.task t where t.namespace = p_namespace order by t.id desc limit 5000) n
			where n.name = p_task_name)
	then ''
	else format(' Task type %s is not declared, and none of the newest 5000 tasks has that name.', to_jsonb(p_task_name))
end
$$;
