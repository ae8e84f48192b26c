-- What else to tell of a free key: that its task type may be misspelt. Empty for a type that is declared, or that the newest tasks have.
create or replace function pgqueue._unknown_type(p_namespace text, p_task_name text)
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
	else format(' Check the name. Task type %s is not declared, and no recent task uses it.', to_jsonb(p_task_name))
end
$$;
