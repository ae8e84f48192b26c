-- Returns the pending task that receives the signals for an active key: its holder or, if the key is stale, the task that inherits it.
-- Returns null if there is none.
create or replace function pgqueue._signalled_holder(p_namespace text, p_key uuid, p_now timestamptz)
returns uuid
language plpgsql
stable
as $$
begin
	return (
		select h.id
		from pgqueue.unique_lock l
		cross join lateral unnest(l.task_id || l.beside) with ordinality h (id, ordinal)
		cross join lateral (
			select o.status, o.expires_at from pgqueue.task_live o where o.namespace = p_namespace and o.id = h.id limit 1
		) t
		where l.namespace = p_namespace and l.key = p_key
			and (t.status = 'RUNNING' or t.status = 'READY' and not pgqueue._past_expiry(t.expires_at, p_now))
		order by h.ordinal
		limit 1);
end
$$;
