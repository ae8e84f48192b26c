-- Sets task_id to p_task_id in the rows of a request's active key (unique_lock) and window key (unique_window). A key that is null in
-- p_request is skipped. This transaction must have locked the rows. The function also restarts the window at p_now, and stores the
-- request's policy_hash in the window's row.
--
-- It is called in two situations:
-- - The request's window key is new, but an existing task holds its active key. The window's row must then point to that task.
-- - The task's ID has been renewed since an enqueue wrote the rows (see _renew_id).
create or replace function pgqueue._update_key_rows(p_namespace text, p_request pgqueue._request, p_task_id uuid, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	r alias for p_request;
begin
	if r.lock_key is not null then
		update pgqueue.unique_lock l set task_id = p_task_id where l.namespace = p_namespace and l.key = r.lock_key;
	end if;
	if r.window_hash is not null then
		update pgqueue.unique_window w
		set task_id = p_task_id, policy_hash = r.policy_hash, accepted_at = p_now, expires_at = pgqueue._add_delay(p_now, r.window_length)
		where w.namespace = p_namespace and w.key = r.window_hash;
	end if;
end
$$;
