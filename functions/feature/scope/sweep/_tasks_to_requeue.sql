-- Returns the rows of up to 1000 tasks that the sweep takes off the front of the wait lists of p_capacities, or null. That ends the cost of
-- a list whose key has been below its limit for a minute, or for the period of its rate.
--
-- No task waits for this, because _tasks_for_each_worker wakes those that claims would take. But claims block the tasks again if the key
-- reaches its limit after all. So the pace is slow at first, and grows with the time: one task in each call for every 10 seconds.
create or replace function pgqueue._tasks_to_requeue(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[];
	r pgqueue._key_capacity;
begin
	foreach r in array p_capacities loop
		continue when (p_now - r.below_limit_since >= greatest(r.per, interval '1 minute') and r.opens_at is null) is not true;
		r.free := least(date_part('epoch', p_now - r.below_limit_since) / 10, 1000)::integer;
		v_capacities := array_append(v_capacities, r);
	end loop;
	if v_capacities is null then
		return null;
	end if;
	return array(
		select h.row_id
		from unnest(pgqueue._wait_list_heads(p_namespace, v_capacities, greatest(1000 / cardinality(v_capacities), 1), p_now,
			null, null, null, null)) h
		limit 1000);
end
$$;
