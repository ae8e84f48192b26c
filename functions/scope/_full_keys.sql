-- For each task, in order, returns the resource key that blocks it, or null if it may start. All tasks are from one queue.
-- A task that starts takes one slot of each of its keys. A key that is missing from p_rooms counts as full. One slot is reserved for the
-- key's first task (see _put_first) and one for each waiting task, if these precede the task in claim order.
create or replace function pgqueue._full_keys(p_namespace text, p_tasks pgqueue.claimed_task[], p_rooms pgqueue._room[])
returns text[]
language plpgsql
stable
as $$
declare
	v_positions jsonb; -- maps each key to its index in the arrays below
	v_free integer[];
	v_waiting boolean[];
	v_first_id uuid[];
	v_first_priority integer[];
	v_first_due timestamptz[];
	v_full text[] := array[]::text[];
	v_task pgqueue.claimed_task;
	v_key text;
	v_blocker text;
	v_taken integer[];
	v_places integer;
	v_waiters record;
	v_read boolean := false;
	n integer;
	w integer;
begin
	select jsonb_object_agg(r.key, r.ordinality), array_agg(r.free), array_agg(r.waiting), array_agg(r.first_id), array_agg(r.first_priority),
		array_agg(r.first_due)
	into v_positions, v_free, v_waiting, v_first_id, v_first_priority, v_first_due
	from unnest(p_rooms) with ordinality r;
	foreach v_task in array p_tasks loop
		v_blocker := null;
		v_taken := array[]::integer[];
		foreach v_key in array coalesce(v_task.resource_keys, '{}') loop
			n := (v_positions -> v_key)::integer;
			v_places := v_free[n]
				- case when v_first_id[n] is not null
					and (-v_first_priority[n], v_first_due[n], v_first_id[n]) < (-v_task.priority, v_task.run_after, v_task.id) then 1 else 0 end;
			if v_waiting[n] and v_places > 0 then
				if not v_read then
					v_waiters := pgqueue._first_waiters(p_namespace, v_task.queue, p_rooms);
					v_read := true;
				end if;
				w := width_bucket(n - 1, v_waiters.rooms) + v_places; -- the waiting task that would get the last slot
				if v_waiters.rooms[w] = n
					and (-v_waiters.priorities[w], v_waiters.dues[w], v_waiters.ids[w]) < (-v_task.priority, v_task.run_after, v_task.id) then
					v_places := 0;
				end if;
			end if;
			if n is null then
				v_blocker := coalesce(v_blocker, v_key);
			elsif v_places < 1 then
				v_blocker := v_key;
			elsif n <> all (v_taken) then
				v_taken := v_taken || n;
			end if;
		end loop;
		v_full := array_append(v_full, v_blocker);
		continue when v_blocker is not null;
		foreach n in array v_taken loop
			v_free[n] := v_free[n] - 1;
			v_first_id[n] := nullif(v_first_id[n], v_task.id);
		end loop;
	end loop;
	return v_full;
end
$$;
