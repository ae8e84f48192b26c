-- Returns the ID of the task that receives the signals sent to an active key, or null if there is none. That task is normally the key's
-- holder. If the holder is settled, deleted, cancelled or expired, it is the first task in unique_lock.beside that is none of these. That
-- column lists older tasks with the same key that an operator retried while the holder was pending.
create or replace function pgqueue._signalled_holder(p_namespace text, p_key uuid, p_now timestamptz)
returns uuid
language plpgsql
stable
as $$
begin
	return (
		select b.id
		from pgqueue.unique_lock l
		cross join lateral {{ template "pending tasks of key" "l.task_id || l.beside" }}
			and l.namespace = p_namespace and l.key = p_key and s.cancel_requested_at is null
			and (s.status = 'RUNNING' or not pgqueue._past_expiry(s.expires_at, p_now))
		order by b.ordinal
		limit 1);
end
$$;
