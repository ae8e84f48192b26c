-- Part of _read_capacities. A key's first_id names the task for which one of its slots is reserved (see _reserve_slots). The function adds
-- that task's first_priority, first_due and first_cost, or clears first_id.
--
-- The task must be READY, due and unexpired, still need this key, and wait for nothing other than a resource key. A task that cannot use
-- its reservation loses it: if it costs more than the whole rate, if no claim has picked it for a minute since it was woken, or if it has a
-- cost and its queue is paused.
create or replace function pgqueue._read_reservations(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[] := p_capacities;
	v_capacity pgqueue._key_capacity;
	v_first record;
begin
	for v_first in
		select r.ordinality::integer as index, f.id, f.priority, f.run_after, f.cost
		from unnest(p_capacities) with ordinality r
		left join lateral (
			select t.id, t.priority::integer, t.run_after, t.status, t.resource_keys, t.waits_for, t.expires_at, t.requeued_at, t.queue,
				t.claimable, case when r.rate is not null then pgqueue._cost(t.policy -> 'resource_costs', r.key) end as cost
			from pgqueue.task_live t where t.namespace = p_namespace and t.id = r.first_id limit 1
		) f on f.status = 'READY' and not pgqueue._past_expiry(f.expires_at, p_now)
			and f.run_after <= p_now and r.key = any (f.resource_keys) and pgqueue._is_wait(f.waits_for, 'key') is not false
			and (f.cost > r.rate or f.claimable and f.id <> all (r.requesters) and p_now - f.requeued_at > {{ template "reservation time" }}
				or f.cost > 1 and (
					select q.paused_at is not null from pgqueue.queue q
					where q.namespace = p_namespace and q.name between f.queue and f.queue
					order by q.name desc limit 1)) is not true
		where r.first_id is not null
	loop
		v_capacity := v_capacities[v_first.index];
		v_capacity.first_id := v_first.id;
		v_capacity.first_priority := v_first.priority;
		v_capacity.first_due := v_first.run_after;
		v_capacity.first_cost := v_first.cost;
		v_capacities[v_first.index] := v_capacity;
	end loop;
	return v_capacities;
end
$$;
