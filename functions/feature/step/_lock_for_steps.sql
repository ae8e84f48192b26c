-- Locks a running task so that its steps can be written, or raises PQ011 if it is no longer running under this lease number. The lock is
-- shared, so several sessions can write steps concurrently.
create or replace function pgqueue._lock_for_steps(p_namespace text, p_task_id uuid, p_lease_number integer)
returns void
language plpgsql
volatile
as $$
begin
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_task_id and t.lease_number = p_lease_number and t.status = 'RUNNING'
	for share;
	if not found then
		perform pgqueue._raise_lease_lost(p_task_id, p_lease_number);
	end if;
end
$$;
