-- Applies the limits of resource keys to the tasks that a claim has just taken, and returns those that may start. A task starts if all its
-- keys have a free slot. Otherwise it waits for one full key and holds no slot of the others. A key that another claim has locked counts as
-- full, so that claims do not wait for each other.
-- woken: the queues in which waiting tasks became claimable, because slots were left over.
create or replace function pgqueue._admit(
	p_namespace text, p_tasks pgqueue.claimed_task[], p_now timestamptz, out tasks pgqueue.claimed_task[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_asking constant pgqueue._asking[] := array(
		select row(k, array_agg(distinct t.id))::pgqueue._asking
		from unnest(p_tasks) t cross join lateral unnest(t.resource_keys) k
		group by k
		order by k);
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
	-- A separate statement, so that its snapshot includes the commits of the claims that held these locks before. The tests on writes select
	-- the keys for _save_holders (8), _move_floors (4) and _check_floors (128).
	select coalesce(array_agg(r order by r.key), '{}'), bool_or(r.free < cardinality(r.asking) or r.first_id is not null or r.waiting),
		bool_or(r.per is not null),
		greatest(v_keys.fence, max(r.fence) filter (where r.writes >= 8) + cardinality(p_tasks)), min(r.writes), max(r.writes),
		bool_or(r.floors is not null), bool_or(r.writes % 4 = 3), bool_or(r.writes % 128 = 127)
	into v_rooms, v_crowded, v_rated, v_fence, v_min_writes, v_max_writes, v_floored, v_rising, v_checking
	from pgqueue._rooms(p_namespace, v_keys.taken, p_now) r;
	-- Usually all tasks fit, and need not be checked one by one.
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
		select row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority, t.attempt, t.max_attempts, t.lease_number,
			t.timeout, t.run_after, t.scheduled_at, t.created_at, t.claimed_at,
			case when t.resource_keys <> '{}' then v_fence - cardinality(p_tasks) + t.ordinality end)::pgqueue.claimed_task
		from rows from (unnest(v_full), unnest(p_tasks)) with ordinality t (full_key)
		where t.full_key is null
		order by t.ordinality);
end
$$;
