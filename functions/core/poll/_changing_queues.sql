-- Returns those of p_queues whose waiter must change although the claim got no task from them. The other arguments are as in
-- _waiter_change. A worker that is merely busy stays the waiter of such queues, and passes each on when a task there wakes it.
create or replace function pgqueue._changing_queues(
	p_claim pgqueue._claiming, p_queues text[], p_me pgqueue._waiter, p_state text, p_absent uuid[])
returns text[]
language plpgsql
stable
as $$
declare
	v_namespace constant text := p_claim.namespace;
	v_first constant boolean := p_claim.poll_state is null;
	v_queue record;
	w pgqueue._waiter;
	v_changing text[] := array[]::text[];
begin
	for v_queue in
		select n.name, (
			select q.waiters from pgqueue.queue q where q.namespace = v_namespace and q.name between n.name and n.name
			order by q.name desc limit 1) as waiters
		from unnest(p_queues) n (name)
	loop
		w := pgqueue._waiter_of(v_queue.waiters, p_me.peer_key);
		if pgqueue._waiter_change(w, p_me, p_state, p_absent, false, v_first, null) is not null
			and (p_state <> 'busy' or w.polling or w.lease_id <> p_me.lease_id) then
			v_changing := v_changing || v_queue.name;
		end if;
	end loop;
	return v_changing;
end
$$;
