-- Locks a task without waiting, and returns true if it got the lock and the task is still suspended under the lease number p_lease_number.
-- Otherwise the function returns false and keeps no lock, because a lock could block a worker that has claimed the task in the meantime.
create or replace function pgqueue._lock_suspended(p_namespace text, p_task_id uuid, p_lease_number integer)
returns boolean
language plpgsql
volatile
as $$
begin
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_task_id and t.status = 'READY' and t.lease_number = p_lease_number
		and t.suspended_in = p_lease_number
	for no key update skip locked;
	if not found then
		-- If the task was claimed concurrently, SKIP LOCKED may have locked its row before finding that the row no longer matches. Raising
		-- an error rolls back this block's subtransaction, which releases that lock. The exception handler below then returns false.
		raise lock_not_available;
	end if;
	return true;
exception when lock_not_available or serialization_failure then
	return false;
end
$$;
