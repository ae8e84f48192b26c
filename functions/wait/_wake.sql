-- Makes the first tasks that wait for resource keys claimable, in each queue. The next claim decides whether they start. p_places: how many for each element
-- of p_keys; default 1. Locked rows are left to maintenance. p_exhaustive: ignore floors (see _move_floors). Returns the queues to notify.
create or replace function pgqueue._wake(
	p_namespace text, p_keys text[], p_places integer[] default null, p_exhaustive boolean default false)
returns setof text
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now(); -- a volatile argument would keep the server from inlining _listened
	v_reasons text[];
	v_places bigint[];
	v_floored_keys text[];
	v_floored_places bigint[];
	v_queues text[];
begin
	select array_agg(k.name) filter (where s.floors is null), array_agg(k.places) filter (where s.floors is null),
		array_agg(k.key) filter (where s.floors is not null), array_agg(k.places) filter (where s.floors is not null)
	into v_reasons, v_places, v_floored_keys, v_floored_places
	from (select n.key, pgqueue._key_wait(n.key) as name, sum(coalesce(n.places, 1)) as places from unnest(p_keys, p_places) n (key, places) group by n.key) k
	left join lateral (
		select o.floors from pgqueue.resource_state o where o.namespace = p_namespace and o.key = k.key order by o.epoch desc limit 1
	) s on not p_exhaustive
	where s.floors is not null or (
		-- In an order that only task_wait_idx has: any other index is walked from its beginning.
		select true from pgqueue.task_live t where t.namespace = p_namespace and t.waits_for = k.name
		order by t.queue, t.priority desc, t.run_after, t.id limit 1);
	if v_reasons is not null or v_floored_keys is not null then
		-- By itself, because a join can skip one of its sides.
		v_queues := pgqueue._wake_first(p_namespace, v_reasons, v_places, v_floored_keys, v_floored_places);
		return query select q from unnest(v_queues) n cross join lateral pgqueue._listened(p_namespace, n, v_now, v_now) q;
	end if;
end
$$;
