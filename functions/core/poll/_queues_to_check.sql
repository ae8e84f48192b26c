-- For a lease with many queues: returns those whose waiter a poll must look at, so that the others cost nothing while nothing happens in
-- them. p_me and p_state: as in _waiter_change.
create or replace function pgqueue._queues_to_check(p_claim pgqueue._claiming, p_me pgqueue._waiter, p_state text)
returns text[]
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_sample constant text := c.queues[1 + floor(random() * cardinality(c.queues))::integer];
	v_waiters pgqueue._waiter[];
	w pgqueue._waiter;
begin
	if p_state is distinct from c.poll_state and (p_state in ('waiting', 'away') or c.poll_state in ('polling', 'unsettled')) then
		return c.queues;
	elsif p_state = 'waiting' then
		-- The waiters of all queues run out at about the same time, so one queue shows whether to extend them.
		select q.waiters into v_waiters from pgqueue.queue q where q.namespace = c.namespace and q.name between v_sample and v_sample
		order by q.name desc limit 1;
		select o.* into w from unnest(v_waiters) o where o.peer_key = p_me.peer_key;
		if pgqueue._waiter_change(w, p_me, p_state, false, false) is not null then
			return c.queues;
		end if;
	elsif c.served is not null and (p_state = 'polling' or p_state = c.poll_state and c.remaining <= coalesce(c.prefetch, 0)) then
		return c.served;
	end if;
	-- A worker that becomes busy stays the waiter of its empty queues, and passes each on when a task there wakes it.
	return array(select unnest(c.served) union select unnest(pgqueue._queues_with_tasks(c.namespace, c.queues, c.ranges)) order by 1);
end
$$;
