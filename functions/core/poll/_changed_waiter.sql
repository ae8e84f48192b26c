-- Returns the waiter that replaces p_waiter after p_change. The arguments are as in _waiter_change.
create or replace function pgqueue._changed_waiter(
	p_namespace text, p_change text, p_waiter pgqueue._waiter, p_me pgqueue._waiter, p_absent uuid[])
returns pgqueue._waiter
language plpgsql
stable
as $$
declare
	w alias for p_waiter;
begin
	if p_change in ('take', 'stream') then
		return p_me;
	elsif p_change = 'extend' then
		w.since := coalesce(w.since, p_me.since);
		w.until := greatest(w.until, p_me.until);
		return w;
	end if;
	w := pgqueue._next_waiter(p_namespace, p_me, p_absent);
	if p_change = 'rotate' and w.lease_id is null then
		w := p_me;
		w.since := null; -- it keeps the turn, and looks for no peer again until one has polled
	end if;
	return w;
end
$$;
