-- Part of _read_capacities. Adds the wait lists in resource_stall, whose rows a key's field "stalls" lists, and forgets the proxies that
-- are no longer blocked (see the type _wait_list).
create or replace function pgqueue._complete_wait_lists(p_namespace text, p_capacities pgqueue._key_capacity[])
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[] := p_capacities;
	v_index integer;
	v_list integer;
	v_lists pgqueue._wait_list[];
begin
	for v_index, v_lists in
		select r.ordinality::integer, s.lines
		from unnest(p_capacities) with ordinality r
		cross join lateral (select o.lines from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = r.key offset 0) s
		where r.stalls <> '{}'
	loop
		v_capacities[v_index].wait_lists := pgqueue._merge_wait_lists((v_capacities[v_index]).wait_lists, v_lists, null);
	end loop;
	for v_index, v_list in
		select r.ordinality::integer, l.ordinality::integer
		from unnest(p_capacities) with ordinality r
		cross join lateral unnest(r.wait_lists) with ordinality l
		left join lateral (
			select o.waits_for, o.claimable from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.proxy limit 1
		) t on true
		where l.proxy is not null and (t.waits_for = pgqueue._key_wait(l.other_key) and not t.claimable) is not true
	loop
		v_capacities[v_index].wait_lists[v_list].proxy := null;
	end loop;
	return v_capacities;
end
$$;
