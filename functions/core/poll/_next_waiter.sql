-- Returns the idle peer whose turn follows that of p_me, as a waiter. Its lease_id is null if there is none. Turns go down the lease IDs
-- and then wrap around, because a backward scan reaches the live version of a lease's row before its dead ones.
create or replace function pgqueue._next_waiter(p_namespace text, p_me pgqueue._waiter, p_absent uuid[])
returns pgqueue._waiter
language plpgsql
stable
as $$
{{- $idle := `select l.id, l.wait_for from pgqueue.lease l
		where l.namespace = p_namespace and l.peer_key = w.peer_key and l.closed_at is null and l.expires_at > w.since
			and l.poll_state in ('waiting', 'polling', 'standby') and (l.id = any (p_absent)) is not true` }}
declare
	w alias for p_me;
begin
	-- A lease's wait_for is 0 while it streams, and null until its first poll after an upgrade. Workers pass 6 seconds by default.
	select n.id, coalesce(nullif(n.wait_for, interval '0'), interval '6 seconds') into w.lease_id, w.within
	from (
		({{ $idle }} and l.id < w.lease_id order by l.id desc limit 1)
		union all
		({{ $idle }} and l.id > w.lease_id order by l.id desc limit 1)
	) n
	limit 1;
	w.polling := false;
	w.until := greatest(w.until, w.since + 2 * w.within);
	return w;
end
$$;
