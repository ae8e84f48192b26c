-- Returns the idle peer whose turn follows that of the lease p_lease_id, or null if there is none. Turns go down the lease IDs and then
-- wrap around, because a backward scan reaches the live version of a lease's row before its dead ones.
create or replace function pgqueue._next_waiter(p_namespace text, p_peer_key bigint, p_lease_id uuid, p_now timestamptz)
returns uuid
language plpgsql
stable
as $$
{{- $idle := `select l.id from pgqueue.lease l
			where l.namespace = p_namespace and l.peer_key = p_peer_key and l.closed_at is null and l.expires_at > p_now
				and l.poll_state in ('waiting', 'polling')` }}
declare
	v_next uuid;
begin
	select coalesce(
		({{ $idle }} and l.id < p_lease_id order by l.id desc limit 1),
		({{ $idle }} and l.id > p_lease_id order by l.id desc limit 1))
	into v_next;
	return v_next;
end
$$;
