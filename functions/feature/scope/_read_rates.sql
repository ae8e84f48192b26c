-- Part of _read_rooms. For each key with a rate, it lowers the field "free" to what the rate allows, and sets these:
-- budget: what is left of the rate. Reported usage or a lowered rate can make it negative.
-- opens_at: when enough is left again for one task, or for the task with the reservation; unchanged if the key is closed.
-- grows_at: when the oldest start leaves the rate's period, or when one at p_now would.
create or replace function pgqueue._read_rates(p_namespace text, p_rooms pgqueue._room[], p_now timestamptz)
returns pgqueue._room[]
language plpgsql
stable
as $$
declare
	v_rooms pgqueue._room[] := p_rooms;
	v_room pgqueue._room;
	v_rate record;
	v_missing bigint;
begin
	for v_rate in
		select r.ordinality::integer as index, p.length, b.*
		from unnest(p_rooms) with ordinality r
		-- Convert the period to seconds, because the length of a day would depend on the session's time zone.
		cross join lateral (select date_part('epoch', r.per) * interval '1 second', p_now - date_part('epoch', r.per) * interval '1 second'
			offset 0) p (length, start)
		cross join lateral (
			-- Each bucket counts the starts in 1% of the period (see _record_starts). started_at is its end, and last_at its last actual
			-- start. If the period has been shortened, started_at can be many of the new periods after last_at, so use the earlier one.
			select coalesce(sum(s.used), 0)::bigint as used, array_agg(s.at) as times, array_agg(s.used) as amounts
			from (
				select least(o.started_at, o.last_at) as at, o.tasks + o.extra as used
				from pgqueue.resource_start o
				where o.namespace = p_namespace and o.key = r.key and o.started_at > p.start and least(o.started_at, o.last_at) > p.start
				order by 1
			) s
		) b
		where r.rate is not null
	loop
		v_room := v_rooms[v_rate.index];
		v_room.budget := v_room.rate - v_rate.used;
		v_room.grows_at := coalesce(v_rate.times[1], p_now) + v_rate.length;
		if v_rate.times[cardinality(v_rate.times)] > p_now + v_rate.length then
			-- p_now is outdated. A claim that started a task more than a period later may have deleted starts that count, so allow none.
			v_room.budget := v_room.rate - bigint '2147483647';
			v_room.opens_at := coalesce(v_room.opens_at, v_room.grows_at);
		elsif v_room.budget < coalesce(v_room.first_cost, 1) and v_room.opens_at is null then
			v_missing := case when v_room.budget > 0 then v_room.first_cost else 1 end - v_room.budget;
			for i in 1 .. cardinality(v_rate.times) loop
				v_missing := v_missing - v_rate.amounts[i];
				v_room.opens_at := v_rate.times[i] + v_rate.length;
				exit when v_missing <= 0;
			end loop;
		end if;
		v_room.free := least(v_room.free, greatest(v_room.budget, 0)::integer);
		v_rooms[v_rate.index] := v_room;
	end loop;
	return v_rooms;
end
$$;
