-- Has a pending holder, or a window, changed since this transaction's snapshot? For REPEATABLE READ and SERIALIZABLE, where PostgreSQL refuses to lock a row that
-- was changed after the snapshot: trying to lock it gives the answer. The lock is taken in a subtransaction that is rolled back at once, so it does
-- not stay.
create or replace function pgqueue._changed(p_namespace text, p_task_id uuid, p_window uuid default null)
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
		-- PQP00: the lock was granted, so the row is unchanged. lock_not_available: another transaction is writing the row and has not committed, so
		-- what this one sees still holds.
		return false;
	when serialization_failure then
		return true;
end
$$;
