-- For a task that runs again (retry): takes its active key back. Returns null when it has the key, or else the pending task that holds it.
-- The caller writes the task's row only after this call has locked the key's row. So an enqueue that wants to take over the key of the settled task
-- waits here, and then sees that the task is pending again.
create or replace function pgqueue._reclaim_key(p_namespace text, p_key uuid, p_task_id uuid)
returns uuid
language plpgsql
volatile
as $$
declare
	v_holder uuid;
begin
	loop
		-- An update that changes nothing, and not only a lock: a release_stale() at REPEATABLE READ that can't see the retry yet then skips or fails
		-- on this row, instead of deleting it.
		update pgqueue.unique_lock l
		set task_id = l.task_id
		where l.namespace = p_namespace and l.key = p_key
		returning l.task_id into v_holder;
		if not found then
			insert into pgqueue.unique_lock (namespace, key, task_id) values (p_namespace, p_key, p_task_id) on conflict do nothing;
			if found then
				return null;
			end if;
			continue;
		end if;
		perform from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_holder and t.status in ('READY', 'RUNNING');
		if found then
			return v_holder;
		end if;
		if pgqueue._take_over(p_namespace, p_key, v_holder, p_task_id) then
			return null;
		end if;
	end loop;
end
$$;
