{{- $position := "(-v_task.priority, v_task.run_after, v_task.id)" -}}
{{- $stuckPrecedes := print "(-(v_stuck[v_index]).priority, (v_stuck[v_index]).run_after, (v_stuck[v_index]).id) < " $position -}}
-- Hands out the free slots of p_capacities, and what is left of their rates, to p_tasks in the given order. This one rule decides both
-- which tasks start and which are woken. Each queue gets all slots, because nothing says whose workers will come first.
--
-- A task fits if each of its keys has a slot and its cost left, apart from those reserved for an earlier task (see _reserve_slots), and if
-- no earlier task waits for that key's rate. A key that is missing from p_capacities counts as full. A task that is not picked competes
-- only for the key in whose wait list it is.
-- p_read: how many tasks the caller has read of each wait list at most. A task that is new to a wait list does not fit after that many.
--
-- blockers: for each task, the key that blocks it, or null if it fits.
-- reasons: for each task, its wait reason if it is oversized (see _oversized_wait).
-- waits: an element for each blocked task that has costs, unless only missing keys block it.
create or replace function pgqueue._assign_slots(
	p_capacities pgqueue._key_capacity[], p_tasks pgqueue._candidate[], p_read integer, p_now timestamptz,
	out blockers text[], out reasons text[], out waits pgqueue._cost_wait[])
returns record
language plpgsql
stable
as $$
declare
	v_indexes jsonb; -- maps each key to its index in the arrays below
	v_keys text[];
	v_free integer[];
	v_budget bigint[];
	v_first_id uuid[];
	v_seen integer[];
	v_stuck pgqueue._candidate[]; -- the earliest task that waits for the key's rate
	v_queue text := '';
	v_task pgqueue._candidate;
	v_key text;
	v_index integer;
	v_reserved integer; -- the cost of a reservation that precedes the task
	v_taken integer[];
	v_full integer[];
	v_short integer[];
	v_blocker text;
	v_wait pgqueue._cost_wait;
begin
	foreach v_task in array p_tasks loop
		if v_task.queue <> v_queue then
			select jsonb_object_agg(r.key, r.ordinality), array_agg(r.key), array_agg(r.free), array_agg(r.budget), array_agg(r.first_id),
				array_agg(0), null::pgqueue._candidate[], v_task.queue
			into v_indexes, v_keys, v_free, v_budget, v_first_id, v_seen, v_stuck, v_queue
			from unnest(p_capacities) with ordinality r;
		end if;
		v_blocker := null;
		v_taken := array[]::integer[];
		foreach v_key in array case when v_task.picked then v_task.keys else array[v_task.wait_key] end loop
			v_index := (v_indexes -> v_key)::integer;
			v_reserved := null;
			if v_first_id[v_index] is not null then
				v_reserved := case when (-(p_capacities[v_index]).first_priority, (p_capacities[v_index]).first_due, v_first_id[v_index])
					< {{ $position }} then coalesce((p_capacities[v_index]).first_cost, 1) end;
			end if;
			if v_budget[v_index] is not null then
				if v_budget[v_index] < pgqueue._cost(v_task.costs, v_key) + coalesce(v_reserved, 0)::bigint
						or {{ $stuckPrecedes }} then
					v_short := v_short || v_index;
				end if;
			end if;
			if v_index is null then
				v_blocker := coalesce(v_blocker, v_key);
			elsif v_free[v_index] <= num_nonnulls(v_reserved) or v_index = any (v_short)
					or v_seen[v_index] >= p_read and (v_task.picked and v_task.wait_key = v_key) is not true then
				v_blocker := case when v_full is not null and v_blocker = v_task.wait_key then v_blocker else v_key end;
				v_full := v_full || v_index;
			elsif v_index <> all (v_taken) then
				v_taken := v_taken || v_index;
			end if;
		end loop;
		v_wait := null;
		if v_blocker is null then
			foreach v_index in array v_taken loop
				v_free[v_index] := v_free[v_index] - 1;
				v_seen[v_index] := v_seen[v_index] + (not v_task.picked)::integer;
				continue when v_budget[v_index] is null and v_first_id[v_index] is null;
				v_budget[v_index] := v_budget[v_index] - pgqueue._cost(v_task.costs, v_keys[v_index]);
				v_first_id[v_index] := nullif(v_first_id[v_index], v_task.id);
			end loop;
		else
			if v_task.costs is not null and v_full is not null then
				v_wait := pgqueue._choose_wait(v_task.id, v_task.costs, p_capacities, v_full, coalesce(v_short, '{}'), p_now);
				waits := array_append(waits, v_wait);
				v_blocker := v_wait.key;
				v_index := (v_indexes -> v_blocker)::integer;
				if v_wait.short and ({{ $stuckPrecedes }}) is not true then
					v_stuck[v_index] := v_task;
				end if;
			end if;
			v_full := null;
			v_short := null;
		end if;
		blockers := array_append(blockers, v_blocker);
		reasons := array_append(reasons, v_wait.reason);
	end loop;
end
$$;
