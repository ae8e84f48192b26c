-- Returns the element of a queue's watches that belongs to the peers p_peer_key, or null.
create or replace function pgqueue._watch_of(p_watches pgqueue._watch[], p_peer_key bigint)
returns pgqueue._watch
language plpgsql
immutable
strict
parallel safe
as $$
declare
	v_watch pgqueue._watch;
begin
	foreach v_watch in array p_watches loop
		if v_watch.peer_key = p_peer_key then
			return v_watch;
		end if;
	end loop;
	return null;
end
$$;
