-- For a lease with many queues: returns those whose waiter a poll must look at, so that the others cost nothing while nothing happens in
-- them. p_me and p_state: as in _waiter_change.
create or replace function pgqueue._queues_to_check(p_claim pgqueue._claiming, p_me pgqueue._waiter, p_state text)
returns text[]
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_changing text[];
	v_with_tasks text[];
begin
	if p_state is distinct from c.poll_state and (p_state in ('waiting', 'away') or c.poll_state in ('polling', 'unsettled')) then
		v_changing := pgqueue._changing_queues(c, c.queues, p_me, p_state);
	elsif p_state = 'waiting' then
		-- The waiters of all queues run out at about the same time, so one queue shows whether to extend them.
		if pgqueue._changing_queues(c, array[c.queues[1 + floor(random() * cardinality(c.queues))::integer]], p_me, p_state) <> '{}' then
			v_changing := pgqueue._changing_queues(c, c.queues, p_me, p_state);
		end if;
	elsif c.served is not null and (p_state = 'polling' or p_state = c.poll_state and c.remaining <= coalesce(c.prefetch, 0)) then
		return c.served;
	end if;
	v_with_tasks := pgqueue._queues_with_tasks(c.namespace, c.queues, c.ranges);
	return array(select distinct q from unnest(v_changing || c.served || v_with_tasks) q order by 1);
end
$$;
