-- Locks the task that waits for a group, and returns whether it got the lock. It returns false if the task is running or archived, or if
-- another transaction keeps it locked beyond the timeout.
-- p_lock_timeout: how long to wait, or null for the session's lock_timeout. With '0' it does not wait, and locks only a READY task.
create or replace function pgqueue._lock_group(p_namespace text, p_group_id uuid, p_lock_timeout text)
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
begin
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_group_id and t.status = 'READY' and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
	for no key update skip locked;
	if found or p_lock_timeout = '0' then
		return found;
	end if;
	begin
		perform pgqueue._set_lock_timeout(coalesce(p_lock_timeout, v_lock_timeout));
		-- Unlike the first query, this one also locks a settled task. The transaction that held the lock may have discarded the task
		-- because a member failed, and the caller then needs the lock to decide whether to make the task READY again.
		perform from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_group_id and t.status <> 'RUNNING' for no key update;
		if not found then
			-- The task was archived or claimed. If it was claimed while the query waited, PostgreSQL locked the row before it rechecked the
			-- WHERE clause, and keeps that lock. The lock would block the task's worker, so release it by rolling back this block.
			raise lock_not_available;
		end if;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
		return true;
	exception when lock_not_available then
		return false;
	end;
end
$$;
