-- Whether a suspended task has a row in step_check, so that the next run of _sweep_steps may resume it.
create or replace function pgqueue._suspended_task_has_check(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.step_check k
	cross join lateral (
		select o.status, o.suspended_in, o.lease_number from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = k.task_id limit 1
	) t
	where k.namespace = p_namespace and t.status = 'READY' and t.suspended_in = t.lease_number
	limit 1;
	return found;
end
$$;
