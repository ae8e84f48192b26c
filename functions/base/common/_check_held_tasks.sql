-- Raises an error unless a worker's lists of task IDs and lease numbers have the same length, and are within the limit.
create or replace function pgqueue._check_held_tasks(p_task_ids uuid[], p_lease_numbers integer[])
returns void
language plpgsql
stable
parallel safe
as $$
begin
	if cardinality(p_task_ids) is distinct from cardinality(p_lease_numbers)
		or cardinality(p_task_ids) > {{ template "max held tasks" }} then
		perform pgqueue._check_id_count('task_ids', p_task_ids, {{ template "max held tasks" }});
		raise exception using errcode = '22023', message = format('task_ids has %s elements and lease_numbers %s, they must agree',
			coalesce(cardinality(p_task_ids)::text, 'no'), coalesce(cardinality(p_lease_numbers)::text, 'none'));
	end if;
end
$$;
