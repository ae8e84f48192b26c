-- Validates the task_ids argument of a function that changes many tasks, such as change_tasks. Returns the IDs sorted and without
-- duplicates.
create or replace function pgqueue._check_repair_ids(p_task_ids uuid[])
returns uuid[]
language plpgsql
immutable
as $$
declare
	v_ids uuid[] := array(select distinct i from unnest(p_task_ids) i order by i);
begin
	if cardinality(v_ids) > 10000 then
		raise exception using errcode = '22023', message = format('task_ids has %s tasks, the limit is 10000', cardinality(v_ids));
	elsif array_position(v_ids, null) is not null then
		raise exception using errcode = '22023', message = 'task_ids contains null';
	end if;
	return v_ids;
end
$$;
