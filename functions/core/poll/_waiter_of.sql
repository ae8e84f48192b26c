-- Returns the element of a queue's waiters that belongs to the peers p_peer_key, or null.
create or replace function pgqueue._waiter_of(p_waiters pgqueue._waiter[], p_peer_key bigint)
returns pgqueue._waiter
language plpgsql
immutable
strict
parallel safe
as $$
declare
	w pgqueue._waiter;
begin
	foreach w in array p_waiters loop
		if w.peer_key = p_peer_key then
			return w;
		end if;
	end loop;
	return null;
end
$$;
