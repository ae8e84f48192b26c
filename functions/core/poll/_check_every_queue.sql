-- Returns the claim for a call of _update_waiters that cannot rely on the worker's last poll, because its peers have changed since. That
-- call checks the waiter of every queue, and stores the worker's state and peer_key.
create or replace function pgqueue._check_every_queue(p_claim pgqueue._claiming)
returns pgqueue._claiming
language plpgsql
immutable
parallel safe
as $$
begin
	p_claim.check_all := true;
	p_claim.poll_state := 'unknown';
	return p_claim;
end
$$;
