-- Returns the ID of the task that receives the signals sent to an active key. That is the key's holder or, if the holder is settled,
-- deleted or expired, the first pending task that shares the key (unique_lock.beside). Returns null if there is none.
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
