{{- /* The seconds that a step of the sweep is given: usually enough, but little of a short period. */ -}}
{{- $lag := "least(greatest(v_period / 100, 0.003), 0.01)" -}}
{{- /* The part of the period that each further peer adds to the spread. */ -}}
{{- $spread := "0.04" -}}
-- For the workers that do not listen, which would otherwise notice a key's opening only at their next periodic poll. p_openings maps keys
-- to their _next_opening. Returns an object for _poll_for_opening, or null. Each set of peers that runs the type of a task in
-- such a key's wait list has a member, named after its _peer_key:
--
-- at: the earliest of those openings.
-- lag: the seconds that the sweep is given to wake the tasks.
-- spread: the seconds over which the peers spread their polls. Each further peer adds to it, so the first poll comes
-- equally soon, and the polls cost the same, in a fleet of any size.
create or replace function pgqueue._plan_polls(p_namespace text, p_openings jsonb, p_now timestamptz)
returns jsonb
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_peers record;
	v_keys text[];
	v_periods interval[];
	v_lists pgqueue._wait_list[];
	v_groups record;
	v_at timestamptz;
	v_period float8;
	v_plan jsonb;
begin
	for v_peers in
		select coalesce(l.queues, '{default}') as queues, coalesce(l.claim_filter, l.task_names) as names, l.batch_names, count(*) as size
		from pgqueue.lease l
		where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now and l.poll_state = 'away'
		group by 1, 2, 3
	loop
		if v_keys is null then
			select array_agg(r.key), array_agg(coalesce(r.per, {{ template "sweep pause" }})), array_agg(l) into v_keys, v_periods, v_lists
			from unnest(pgqueue._read_capacities(p_namespace,
				pgqueue._no_slot_requests(array(select jsonb_object_keys(p_openings))), p_now, true)) r
			cross join lateral unnest(r.wait_lists) l;
		end if;
		exit when v_keys is null;
		v_groups := pgqueue._wait_groups(p_namespace, v_keys, v_lists, array_fill(1, array[cardinality(v_keys)]), v_peers.names);
		select min((p_openings ->> l.key)::timestamptz), date_part('epoch', min(k.per)) into v_at, v_period
		from rows from (unnest(v_groups.keys), unnest(v_groups.lists)) l (key)
		join unnest(v_keys, v_periods) k (key, per) on k.key = l.key
		where v_peers.queues && array[l.queue::text, '*'];
		continue when v_at is null;
		v_plan := coalesce(v_plan, '{}') || jsonb_build_object(pgqueue._peer_key(v_peers.queues, v_peers.names, v_peers.batch_names),
			jsonb_build_object('at', v_at, 'lag', {{ $lag }},
				'spread', least((v_peers.size - 1) * {{ $spread }} * v_period, 86400)));
	end loop;
	return v_plan;
end
$$;
