-- Reacquires the active key of a task that is being retried. Returns null on success, or else the ID of the pending task that holds the
-- key.
--
-- The caller updates the task only after this call has locked the key's row. So a concurrent enqueue that tries to take over the key waits
-- for that lock, and then sees that the task is pending again.
create or replace function pgqueue._reacquire_key(p_namespace text, p_key uuid, p_task_id uuid)
returns uuid
language plpgsql
volatile
as $$
declare
	v_holder uuid;
	v_expires_at timestamptz;
begin
	loop
		-- Lock the row with a no-op update, which creates a new row version. A concurrent release_stale at REPEATABLE READ cannot see that
		-- the task is being retried, so it considers the key unused and would delete the row. But at that isolation level, PostgreSQL
		-- refuses to delete a row that was updated after the snapshot, so release_stale skips the row or fails instead.
		update pgqueue.unique_lock l
		set task_id = l.task_id
		where l.namespace = p_namespace and l.key = p_key
		returning l.task_id into v_holder;
		if not found then
			insert into pgqueue.unique_lock (namespace, key, task_id)
			values (p_namespace, p_key, case when pgqueue._require_primary_key('pgqueue.unique_lock') then p_task_id end)
			on conflict do nothing;
			if found then
				return null;
			end if;
			continue;
		end if;
		select t.expires_at into v_expires_at
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_holder and t.status in ('READY', 'RUNNING');
		if not found then
			exit when pgqueue._transfer_key(p_namespace, p_key, v_holder, p_task_id);
		elsif pgqueue._past_expiry(v_expires_at, pgqueue._now()) then
			-- The holder has expired, so take its key. Its last attempt may still be running. A new task would wait for that attempt to
			-- end, but a retried task does not, because a manual retry may run alongside other tasks with the same key.
			exit when (pgqueue._take_expired_key(p_namespace, p_key, v_holder, p_task_id)).taken;
		else
			return v_holder;
		end if;
	end loop;
	return null;
end
$$;
