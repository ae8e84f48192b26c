-- Returns p_capacities, with the keys that claims do not get to counted as below their limit. p_heads: the result of _wait_list_heads.
--
-- The first task of such a key is unclaimed, and has other tasks ahead of it in its lane of the queue (see _lane). So no
-- claim may record the key's free capacity for a long time, although another fairness key's turn could use it.
create or replace function pgqueue._mark_unvisited_keys(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_heads pgqueue._candidate[], p_now timestamptz)
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_since jsonb;
	v_capacities pgqueue._key_capacity[];
	r pgqueue._key_capacity;
begin
	select jsonb_object_agg(h.wait_key, h.requeued_at order by h.requeued_at desc) into v_since
	from (
		select distinct on (o.wait_key, o.queue, o.priority) o.* from unnest(p_heads) with ordinality o
		order by o.wait_key, o.queue, o.priority, o.ordinality
	) h
	cross join lateral (
		select from pgqueue.task_live t
		where {{ template "is unclaimed" "h" }}
			and t.namespace = p_namespace and t.queue = h.queue and t.claimable and t.priority = h.priority and t.lane = h.lane
			and (t.run_after, t.id) < (h.run_after, h.id)
		order by t.run_after, t.id limit 1
	) ahead;
	if v_since is null then
		return p_capacities;
	end if;
	foreach r in array p_capacities loop
		r.below_limit_since := least(r.below_limit_since, (v_since ->> r.key)::timestamptz);
		v_capacities := array_append(v_capacities, r);
	end loop;
	return v_capacities;
end
$$;
