-- Those of the tasks after the first p_starting that must not wait inside a worker: a crash would spend a last attempt, a resource key would count a start
-- that has not happened, and a suspect would be blamed for a crash in which it did not run. Null if there are none.
create or replace function pgqueue._unsafe_to_prefetch(p_namespace text, p_claimed pgqueue._claimed, p_starting integer)
returns uuid[]
language plpgsql
stable
as $$
declare
	v_prefetched pgqueue.claimed_task[] := p_claimed.tasks[greatest(p_starting, 0) + 1:];
	v_suspects boolean := p_claimed.suspects;
	v_ids uuid[];
begin
	select array_agg(c.id) into v_ids
	from unnest(v_prefetched) c
	where c.attempt >= c.max_attempts or c.resource_keys <> '{}'
		or v_suspects and (select t.crash_limit from pgqueue.task_live t where t.namespace = p_namespace and t.id = c.id) is not null;
	return v_ids;
end
$$;
