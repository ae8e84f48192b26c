-- Returns p_capacities with only the tasks p_ids in their fields "requesters".
create or replace function pgqueue._keep_requesters(p_capacities pgqueue._key_capacity[], p_ids uuid[])
returns pgqueue._key_capacity[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_capacities pgqueue._key_capacity[] := p_capacities;
	v_index integer;
	v_requesters uuid[];
begin
	for v_index, v_requesters in
		select r.ordinality::integer, array_agg(a.id order by a.id) filter (where a.id in (select unnest(p_ids)))
		from unnest(p_capacities) with ordinality r cross join lateral unnest(r.requesters) a (id)
		group by r.ordinality
	loop
		v_capacities[v_index].requesters := coalesce(v_requesters, '{}');
	end loop;
	return v_capacities;
end
$$;
