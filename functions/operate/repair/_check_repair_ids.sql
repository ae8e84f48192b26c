-- Validates the task_ids argument of a function that changes many tasks, such as change_tasks. Returns the IDs sorted and without
-- duplicates.
create or replace function pgqueue._check_repair_ids(p_task_ids uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
begin
	perform pgqueue._check_id_count('task_ids', p_task_ids, 10000) where cardinality(p_task_ids) > 250000; -- too many even to sort
	v_ids := array(select distinct i from unnest(p_task_ids) i order by i);
	perform pgqueue._check_id_count('task_ids', v_ids, 10000);
	if array_position(v_ids, null) is not null then
		raise exception using errcode = '22023', message = 'task_ids contains null';
	end if;
	return v_ids;
end
$$;
