-- Decides which key a blocked task with the costs p_costs waits for. It holds up the tasks behind it in the wait list of a rate, so it
-- waits there only if nothing else blocks it, and then for the rate that may take longest.
-- p_full: the indexes in p_capacities of the keys that block the task. p_short: those of them that have too little of their rate left.
--
-- The fields of the result are:
-- reason: the wait reason, if the task is oversized (see _oversized_wait).
-- short: whether the chosen key is among p_short.
-- delay: the longest period of the rates in p_short, or zero. It is null if waiting cannot help, because the task is oversized, or
-- a key is closed or has no capacity.
create or replace function pgqueue._choose_wait(
	p_task_id uuid, p_costs jsonb, p_capacities pgqueue._key_capacity[], p_full integer[], p_short integer[], p_now timestamptz)
returns pgqueue._cost_wait
language plpgsql
stable
as $$
declare
	v_index integer;
	v_closed text;
	v_busy text;
	v_slowest pgqueue._key_capacity;
	r pgqueue._key_capacity;
begin
	foreach v_index in array p_full loop
		r := p_capacities[v_index];
		if pgqueue._cost(p_costs, r.key) > r.rate then
			return row(p_task_id, r.key, /* reason */ pgqueue._oversized_wait(r.key, pgqueue._cost(p_costs, r.key)),
				/* short */ false, /* delay */ null)::pgqueue._cost_wait;
		elsif r.closed_until > p_now or r.capacity = 0 then
			v_closed := r.key;
		elsif v_index <> all (p_short) then
			v_busy := r.key;
		elsif ((r.per, -r.rate) > (v_slowest.per, -v_slowest.rate)) is not false then -- fewer tasks are likely to share the lower rate
			v_slowest := r;
		end if;
	end loop;
	return row(p_task_id, coalesce(v_closed, v_busy, v_slowest.key), /* reason */ null, /* short */ coalesce(v_closed, v_busy) is null,
		/* delay */ case when v_closed is null then coalesce(v_slowest.per, '0') end)::pgqueue._cost_wait;
end
$$;
