-- Returns false if none of p_queues has a claimable task, whether due or not. That is much cheaper to find out than their ranges.
create or replace function pgqueue._may_have_tasks(p_namespace text, p_queues text[])
returns boolean
language plpgsql
stable
as $$
declare
	v_queue text;
begin
	foreach v_queue in array p_queues loop
		perform from pgqueue.task_live t where t.namespace = p_namespace and t.queue = v_queue and t.claimable limit 1;
		if found or v_queue = '*' then
			return true;
		end if;
	end loop;
	return false;
end
$$;
