-- Decides which of the tasks that a claim has picked fit into p_capacities, behind the tasks p_ahead from their wait lists, and blocks the
-- others. A task that only lacks a key which another claim is using is skipped, and its row is not written.
-- p_read: see _assign_slots. p_stalled: see _await_resource_keys.
--
-- fitting: the tasks that fit, in the order of p_tasks. blocked: those that it has blocked, and keys: those of their wait lists.
-- capacities: p_capacities with the new wait lists. waits: see _assign_slots.
create or replace function pgqueue._block_candidates(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_tasks pgqueue._candidate[], p_ahead pgqueue._candidate[], p_read integer,
	p_stalled text[], p_now timestamptz,
	out fitting pgqueue._candidate[], out blocked pgqueue._candidate[], out keys text[], out capacities pgqueue._key_capacity[],
	out waits pgqueue._cost_wait[])
returns record
language plpgsql
volatile
as $$
declare
	v_all pgqueue._candidate[] := p_tasks;
	v_places integer[];
	v_assigned record;
	v_blockers text[];
	v_reasons text[];
	v_busy text[];
	v_stalled text[];
	v_any_fits boolean;
	v_oversized text[];
begin
	-- The claim's order follows the turns of fairness keys. Where a wait list is involved, due time decides instead.
	if p_ahead is not null or exists (select from unnest(p_tasks) t where t.wait_key is not null) then
		v_all := p_tasks || p_ahead;
		v_places := array(select t.ordinality::integer from unnest(v_all) with ordinality t order by t.priority desc, t.run_after, t.id);
		v_all := array(select t from unnest(v_all) t order by t.priority desc, t.run_after, t.id);
	end if;
	v_assigned := pgqueue._assign_slots(p_capacities, v_all, p_read, p_now);
	select array_agg(a.blocker order by a.place, a.ordinal), array_agg(a.reason order by a.place, a.ordinal)
	into v_blockers, v_reasons
	from unnest(v_assigned.blockers, v_assigned.reasons, v_places) with ordinality a (blocker, reason, place, ordinal);
	v_busy := array(select unnest(t.keys) from unnest(p_tasks) t except select r.key from unnest(p_capacities) r order by 1);
	if v_busy <> '{}' then
		v_stalled := pgqueue._record_stalls(p_namespace, v_busy, p_stalled, p_tasks, p_now);
		v_any_fits := array_position(v_blockers[:cardinality(p_tasks)], null) is not null;
	end if;
	for i in 1 .. cardinality(p_tasks) loop
		if v_blockers[i] is null then
			fitting := fitting || p_tasks[i];
			continue;
		elsif v_blockers[i] = any (v_busy) then
			-- A task that has been woken before is blocked again by a stalled key only if it is in the way.
			continue when ((p_tasks[i]).keys && v_stalled) is not true or (p_tasks[i]).wait_key is not null and v_any_fits;
			v_blockers[i] := (select min(k) from unnest((p_tasks[i]).keys) k where k = any (v_stalled));
		end if;
		blocked := blocked || p_tasks[i];
		keys := keys || v_blockers[i];
		v_oversized := array_append(v_oversized, v_reasons[i]);
	end loop;
	capacities := p_capacities;
	if blocked is not null then
		capacities := pgqueue._join_wait_lists(p_namespace, p_capacities, blocked, keys, v_oversized, p_now);
		keys := array(select distinct b.key from unnest(keys, v_oversized) b (key, reason) where b.reason is null);
	end if;
	if v_assigned.waits is not null then
		waits := array(select w from unnest(v_assigned.waits) w where w.task_id in (select t.id from unnest(blocked) t));
	end if;
end
$$;
