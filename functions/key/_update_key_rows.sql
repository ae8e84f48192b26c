-- Points a request's rows in unique_lock and unique_window, which this transaction has locked, to p_task_id. It also restarts the window at
-- p_now and stores the request's policy_hash in it. It has two uses. One is to point a new window to an existing task. The other is to
-- renew the rows after a wait for a lock: the task's ID, which contains a time, and the window's start were chosen before the wait, but
-- must be accurate to a millisecond.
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
