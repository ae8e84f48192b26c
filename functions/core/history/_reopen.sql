-- Locks a task that may have finished, and passes it to _reopen_locked, so that the caller can change its status. Returns false if the task
-- does not have one of p_statuses, or if p_lease_number is given and differs from the task's.
create or replace function pgqueue._reopen(p_namespace text, p_task_id uuid, p_statuses pgqueue.task_status[],
	p_lease_number integer default null)
returns boolean
language plpgsql
as $$
declare
	v_task record;
begin
	loop
		select t.ctid as row_id, t.claimable is null as archived, t.finished_at is not null and t.counted is not true as uncounted
		into v_task
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
			and t.lease_number = coalesce(p_lease_number, t.lease_number)
		for no key update;
		exit when found;
		-- The locking query finds no row if the task moved between task_live and task_history while the query waited for its lock. So try
		-- again if the task still matches.
		perform from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
			and t.lease_number = coalesce(p_lease_number, t.lease_number);
		if not found then
			return false;
		end if;
	end loop;
	if v_task.archived then
		perform pgqueue._reopen_locked(p_namespace, null, array[v_task.row_id]);
	elsif v_task.uncounted then
		perform pgqueue._reopen_locked(p_namespace, array[p_task_id], null);
	end if;
	return true;
end
$$;
