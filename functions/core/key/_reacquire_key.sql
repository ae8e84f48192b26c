-- Reacquires the active key of a task that is being retried.
-- holder_id: null on success, or else the pending task that holds the key.
-- running: a task that has lost the key but may still be running, which the retried task must wait for (see _take_expired_key).
--
-- The caller updates the task only after this call has locked the key's row. So a concurrent enqueue that tries to take over the key waits
-- for that lock, and then sees that the task is pending again.
create or replace function pgqueue._reacquire_key(p_namespace text, p_key uuid, p_task_id uuid, out holder_id uuid, out running uuid)
returns record
language plpgsql
volatile
as $$
declare
	v_holder uuid;
	v_key_expiry timestamptz;
	v_expired record;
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
				return;
			end if;
			continue;
		end if;
		select {{ template "key expiry" "t" }} into v_key_expiry
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_holder and t.status in ('READY', 'RUNNING');
		if not found then
			exit when pgqueue._transfer_key(p_namespace, p_key, v_holder, p_task_id);
		elsif pgqueue._past_expiry(v_key_expiry, pgqueue._now()) then
			v_expired := pgqueue._take_expired_key(p_namespace, p_key, v_holder, p_task_id);
			running := v_expired.running;
			exit when v_expired.taken;
		else
			holder_id := v_holder;
			return;
		end if;
	end loop;
end
$$;
