-- Part of _read_capacities. For each key with a rate, it lowers the field "free" to what the rate allows, and sets budget, grows_at and,
-- unless the key is closed, opens_at. It ignores the starts that lie far in the future because the clock was set back.
create or replace function pgqueue._read_rates(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[] := p_capacities;
	v_capacity pgqueue._key_capacity;
	v_rate record;
	v_missing bigint;
	v_latest constant timestamptz := pgqueue._now() + {{ template "max clock skew" }};
begin
	for v_rate in
		select r.ordinality::integer as index, p.length, b.*
		from unnest(p_capacities) with ordinality r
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
					and least(o.started_at, o.last_at) <= v_latest + p.length
				order by 1
			) s
		) b
		where r.rate is not null
	loop
		v_capacity := v_capacities[v_rate.index];
		v_capacity.budget := v_capacity.rate - v_rate.used;
		v_capacity.grows_at := coalesce(v_rate.times[1], p_now) + v_rate.length;
		if v_rate.times[cardinality(v_rate.times)] > p_now + v_rate.length then
			-- p_now is outdated. A claim that started a task more than a period later may have deleted starts that count, so allow none.
			v_capacity.budget := v_capacity.rate - bigint '2147483647';
			v_capacity.opens_at := coalesce(v_capacity.opens_at, v_capacity.grows_at);
		elsif v_capacity.budget < coalesce(v_capacity.first_cost, 1) and v_capacity.opens_at is null then
			v_missing := case when v_capacity.budget > 0 then v_capacity.first_cost else 1 end - v_capacity.budget;
			for i in 1 .. cardinality(v_rate.times) loop
				v_missing := v_missing - v_rate.amounts[i];
				v_capacity.opens_at := v_rate.times[i] + v_rate.length;
				exit when v_missing <= 0;
			end loop;
		end if;
		v_capacity.free := least(v_capacity.free, greatest(v_capacity.budget, 0)::integer);
		v_capacities[v_rate.index] := v_capacity;
	end loop;
	return v_capacities;
end
$$;
