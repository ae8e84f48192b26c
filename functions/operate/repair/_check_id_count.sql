-- Raises an error if the argument task_ids of a repair has too many elements.
create or replace function pgqueue._check_id_count(p_task_ids uuid[])
returns void
language plpgsql
stable
parallel safe
as $$
begin
	if cardinality(p_task_ids) > 10000 then
		raise exception using errcode = '22023', message = format('task_ids has %s tasks, the limit is 10000', cardinality(p_task_ids));
	end if;
end
$$;
