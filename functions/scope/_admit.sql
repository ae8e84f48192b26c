-- Decides which of the tasks that a claim has just taken may start, by their resource keys, and returns these. A task starts when all its keys have room.
-- Otherwise it waits for one that has none, and holds no place of the others. Waits for no other claim: a key that one is deciding on counts as full.
-- woken: queues in which tasks have become claimable, because places are left for them.
create or replace function pgqueue._admit(
	p_namespace text, p_tasks pgqueue.claimed_task[], p_now timestamptz, out tasks pgqueue.claimed_task[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_asking constant pgqueue._asking[] := array(
		select row(k, array_agg(distinct t.id))::pgqueue._asking from unnest(p_tasks) t cross join lateral unnest(t.resource_keys) k group by k order by k);
	v_keys constant record := pgqueue._take_resource_keys(p_namespace, v_asking, cardinality(p_tasks), p_now);
	v_rooms pgqueue._room[];
	v_asked pgqueue._room[]; -- v_rooms before the tasks that must wait are removed
	v_full text[];
	v_waiting jsonb; -- a set of ids
	v_waiting_ids uuid[];
	v_waiting_keys text[];
	v_crowded boolean;
	v_rated boolean;
	v_fence bigint;
	v_min_writes bigint;
	v_max_writes bigint;
	v_floored boolean;
	v_rising boolean;
	v_checking boolean;
begin
	-- In a statement of its own, so that it sees what those who had these rows before have decided.
	select coalesce(array_agg(r order by r.key), '{}'), bool_or(r.free < cardinality(r.asking) or r.first_id is not null or r.waiting),
		bool_or(r.per is not null),
		greatest(v_keys.fence, max(r.fence) filter (where r.writes >= 8) + cardinality(p_tasks)), min(r.writes), max(r.writes),
		bool_or(r.floors is not null), bool_or(r.writes % 4 = 3), bool_or(r.writes % 128 = 127)
	into v_rooms, v_crowded, v_rated, v_fence, v_min_writes, v_max_writes, v_floored, v_rising, v_checking
	from pgqueue._rooms(p_namespace, v_keys.taken, p_now) r;
	-- Most often there is room for all, and no need to look at one task after the other.
	if v_crowded or cardinality(v_keys.taken) < cardinality(v_asking) then
		v_full := pgqueue._full_keys(p_namespace, p_tasks, v_rooms);
		select coalesce(jsonb_object_agg(t.id, true), '{}'), array_agg(t.id), array_agg(t.full_key) into v_waiting, v_waiting_ids, v_waiting_keys
		from rows from (unnest(v_full), unnest(p_tasks)) t (full_key)
		where t.full_key is not null;
		perform pgqueue._let_wait(p_namespace, v_waiting_ids, v_waiting_keys);
		v_asked := v_rooms;
		v_rooms := array(
			select row(r.key, r.free, r.opens_at, r.per, r.place, r.holders, array(select i from unnest(r.asking) i where not v_waiting ? i::text),
				r.first_priority, r.first_due, r.first_id, r.waiting, r.capacity, r.rate, r.closed_until, r.writes, r.fence,
					r.floors)::pgqueue._room
			from unnest(v_asked) r);
	end if;
	perform pgqueue._save_holders(p_namespace, v_rooms, v_fence, v_min_writes, v_max_writes);
	if v_floored and (v_rising or v_waiting_ids is not null) then
		perform pgqueue._move_floors(p_namespace, v_rooms, p_tasks, v_waiting_ids is not null, p_now);
	end if;
	if v_checking then
		perform pgqueue._check_floors(p_namespace, v_rooms);
	end if;
	if v_rated then
		perform pgqueue._note_starts(p_namespace, v_rooms, p_now);
	end if;
	if v_full is not null then
		if exists (select from unnest(p_tasks) t where cardinality(t.resource_keys) > 1) then
			perform pgqueue._put_first(p_namespace, v_asked, p_now);
		end if;
		woken := pgqueue._pass_on(p_namespace, v_rooms);
	end if;
	tasks := array(
		select row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority, t.attempt, t.max_attempts, t.lease_number, t.timeout,
			t.run_after, t.scheduled_at, t.created_at, t.claimed_at,
				case when t.resource_keys <> '{}' then v_fence - cardinality(p_tasks) + t.ordinality end)::pgqueue.claimed_task
		from rows from (unnest(v_full), unnest(p_tasks)) with ordinality t (full_key)
		where t.full_key is null
		order by t.ordinality);
end
$$;
