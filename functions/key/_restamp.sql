-- Rewrites keys that this transaction holds with a task ID and window start of p_now. Either key may be null.
-- Those values are chosen before a key is taken, and must be accurate to a millisecond afterwards, whatever delayed the write.
create or replace function pgqueue._restamp(p_namespace text, p_lock uuid, p_window uuid, p_length interval, p_task_id uuid, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
begin
	if p_lock is not null then
		update pgqueue.unique_lock l set task_id = p_task_id where l.namespace = p_namespace and l.key = p_lock;
	end if;
	if p_window is not null then
		update pgqueue.unique_window w
		set task_id = p_task_id, accepted_at = p_now, expires_at = pgqueue._later(p_now, p_length)
		where w.namespace = p_namespace and w.key = p_window;
	end if;
end
$$;
