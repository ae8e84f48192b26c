-- Returns whether a task or a window key was changed after this transaction's snapshot, at REPEATABLE READ or SERIALIZABLE. p_task_id is
-- the task's ID, and p_window is the window key's hash (unique_window.key). Either may be null.
--
-- The function tries to lock the rows, which fails with a serialization error if they were changed. If it gets the locks, it releases them
-- by rolling back its subtransaction: it raises and catches the private error code PQP00.
create or replace function pgqueue._changed_since_snapshot(p_namespace text, p_task_id uuid, p_window uuid default null)
returns boolean
language plpgsql
volatile
as $$
begin
	perform from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_task_id for share nowait;
	perform from pgqueue.unique_window w where w.namespace = p_namespace and w.key = p_window for share nowait;
	raise exception using errcode = 'PQP00', message = 'probe done';
exception
	when sqlstate 'PQP00' or lock_not_available then
		-- PQP00: the lock was granted, so the row is unchanged. lock_not_available: another transaction is writing the row but has not
		-- committed, so the version in this snapshot is still current.
		return false;
	when serialization_failure then
		return true;
end
$$;
