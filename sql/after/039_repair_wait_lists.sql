-- Before schema 39, a wait list stayed after its key had stopped reaching its limit. This step finds the keys whose last claim left free
-- capacity, 1000 per call, and records them as long since below their limit. The sweep then empties their lists at its full pace, and
-- stops if a claim does reach the limit (see _tasks_to_requeue).
declare
	v_now constant timestamptz := pgqueue._now();
	v_fence constant bigint := (extract(epoch from v_now) * 1000000)::bigint;
	v_namespace text := p_position ->> 0;
	v_keys text[];
	v_locked record;
	v_capacity pgqueue._key_capacity;
	v_unused pgqueue._key_capacity[];
begin
	if pgqueue._is_subscriber() then
		return null;
	elsif p_position ->> 1 is null then
		select min(k.namespace) into v_namespace from pgqueue.resource_key k where k.namespace > coalesce(v_namespace, '');
		return case when v_namespace is not null then jsonb_build_array(v_namespace, '') end;
	end if;
	v_keys := array(select k from pgqueue._waiting_keys(v_namespace, p_position ->> 1, 1000) k);
	v_locked := pgqueue._take_resource_keys(v_namespace, pgqueue._no_slot_requests(v_keys), v_fence);
	foreach v_capacity in array pgqueue._read_capacities(v_namespace, v_locked.taken, v_now, false) loop
		-- A key's fencing token is the time of its last claim, in microseconds.
		perform from pgqueue._resource_capacity(v_namespace, pgqueue._no_slot_requests(array[v_capacity.key]),
			least(to_timestamp(v_capacity.fence / 1e6), v_now)) r
		where r.opens_at is null and r.free > 0 and cardinality(r.holders) + coalesce(cardinality(r.ended), 0) < r.capacity;
		if found then
			v_capacity.below_limit_since := v_now - greatest(v_capacity.per, interval '3 hours');
			v_capacity.recent_starts := 0;
			v_unused := v_unused || v_capacity;
		end if;
	end loop;
	if v_unused is not null then
		perform pgqueue._save_capacities(v_namespace, v_unused, null, null,
			greatest(v_fence, (select max(r.fence) from unnest(v_unused) r)), v_now);
	end if;
	return jsonb_build_array(v_namespace, v_keys[1000]);
end
