-- Locks a task if it is still suspended under this lease number, without waiting. Otherwise it keeps no lock, which could block the task's worker.
create or replace function pgqueue._lock_suspended(p_namespace text, p_task_id uuid, p_lease_number integer)
returns boolean
language plpgsql
volatile
as $$
begin
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_task_id and t.status = 'READY' and t.lease_number = p_lease_number and t.suspended_in = p_lease_number
	for no key update skip locked;
	if not found then
		raise lock_not_available; -- a row that was claimed concurrently is locked although it no longer matches
	end if;
	return true;
exception when lock_not_available or serialization_failure then
	return false;
end
$$;
