-- Returns an array with an element for each of p_tasks: the resource key that blocks the task, or null if the task may start. All tasks are
-- from one queue.
--
-- p_capacities has each resource key's free slots, that is, how many more tasks may start under its limits. A key that is missing from
-- p_capacities counts as full. A task that starts takes one slot of each of its keys. It must also leave one slot free for each task that
-- precedes it in claim order and that either waits for the key or has reserved one of the key's slots (see _reserve_slots).
create or replace function pgqueue._blocking_keys(p_namespace text, p_tasks pgqueue.claimed_task[], p_capacities pgqueue._room[])
returns text[]
language plpgsql
stable
as $$
declare
	v_indexes jsonb; -- maps each key to its index in the arrays below
	v_free integer[];
	v_waiting boolean[];
	v_first_id uuid[];
	v_first_priority integer[];
	v_first_due timestamptz[];
	v_blockers text[] := array[]::text[];
	v_task pgqueue.claimed_task;
	v_key text;
	v_blocker text;
	v_taken integer[];
	v_slots integer;
	v_waiters record;
	v_read boolean := false;
	v_index integer;
	v_waiter integer;
begin
	select jsonb_object_agg(r.key, r.ordinality), array_agg(r.free), array_agg(r.waiting), array_agg(r.first_id),
		array_agg(r.first_priority), array_agg(r.first_due)
	into v_indexes, v_free, v_waiting, v_first_id, v_first_priority, v_first_due
	from unnest(p_capacities) with ordinality r;
	foreach v_task in array p_tasks loop
		v_blocker := null;
		v_taken := array[]::integer[];
		foreach v_key in array coalesce(v_task.resource_keys, '{}') loop
			v_index := (v_indexes -> v_key)::integer;
			v_slots := v_free[v_index]
				- case when v_first_id[v_index] is not null
					and (-v_first_priority[v_index], v_first_due[v_index], v_first_id[v_index])
						< (-v_task.priority, v_task.run_after, v_task.id) then 1 else 0 end;
			if v_waiting[v_index] and v_slots > 0 then
				if not v_read then
					v_waiters := pgqueue._first_waiters(p_namespace, v_task.queue, p_capacities);
					v_read := true;
				end if;
				-- v_waiters lists the waiting tasks, sorted by key and then in claim order. Find the one that would get this key's last
				-- free slot, which is entry number v_slots among this key's entries. width_bucket gives the number of entries for earlier
				-- keys. If that waiting task precedes v_task in claim order, no slot is left for v_task.
				v_waiter := width_bucket(v_index - 1, v_waiters.key_indexes) + v_slots;
				if v_waiters.key_indexes[v_waiter] = v_index
					and (-v_waiters.priorities[v_waiter], v_waiters.dues[v_waiter], v_waiters.ids[v_waiter])
						< (-v_task.priority, v_task.run_after, v_task.id) then
					v_slots := 0;
				end if;
			end if;
			if v_index is null then
				v_blocker := coalesce(v_blocker, v_key);
			elsif v_slots < 1 then
				v_blocker := v_key;
			elsif v_index <> all (v_taken) then
				v_taken := v_taken || v_index;
			end if;
		end loop;
		v_blockers := array_append(v_blockers, v_blocker);
		continue when v_blocker is not null;
		foreach v_index in array v_taken loop
			v_free[v_index] := v_free[v_index] - 1;
			v_first_id[v_index] := nullif(v_first_id[v_index], v_task.id);
		end loop;
	end loop;
	return v_blockers;
end
$$;
