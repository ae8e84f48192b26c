{{- /* Ten periods' worth of buckets. This bounds a claim's work after the period has been changed. */ -}}
{{- $maxDeleted := 1000 -}}
-- Records task starts in resource_start, for each rate-limited resource key in p_capacities. In each element of p_capacities, the field
-- "requesters" lists the key's tasks that start now. Starts are counted in time buckets, each 1% as long as the rate's period.
-- p_costs: see _save_capacities.
--
-- The function also deletes the buckets that have become two periods old since the key's previous start. It does not look further back,
-- where an old snapshot may keep any number of dead index entries. After the clock was set back, it deletes those that
-- _read_rates ignores instead, or they would stop the key when their time comes again.
--
-- A key without a new start keeps its buckets. A stalled claim may still need them, and only a much later start tells it that some are
-- missing (see _read_rates).
create or replace function pgqueue._record_starts(p_namespace text, p_capacities pgqueue._key_capacity[], p_costs jsonb, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_keys text[];
	v_times timestamptz[];
	v_starts integer[];
	v_extras bigint[];
	v_kept interval[];
	v_expired tid[];
begin
	select array_agg(r.key), array_agg(pgqueue._rate_bucket(r.per, p_now)),
		array_agg(cardinality(r.requesters)), array_agg(2 * p.length),
		array_agg((select coalesce(sum((p_costs -> i::text -> r.key)::integer - 1), 0) from unnest(r.requesters) i
			where p_costs is not null))
	into v_keys, v_times, v_starts, v_kept, v_extras
	from unnest(p_capacities) r
	-- Convert the period to seconds, because the length of a day would depend on the session's time zone.
	cross join lateral (select date_part('epoch', r.per) * interval '1 second') p (length)
	where r.per is not null and r.requesters <> '{}';
	select array_agg(k.row_id) into v_expired
	from unnest(v_keys, v_kept) i (key, kept)
	cross join lateral (
		select least(o.started_at, o.last_at) as at, p_now + {{ template "max clock skew" }} + i.kept / 2 as horizon
		from pgqueue.resource_start o
		where o.namespace = p_namespace and o.key = i.key and o.tasks > 0
		order by o.started_at desc limit 1
	) l
	cross join lateral (
		select o.ctid as row_id from pgqueue.resource_start o
		where o.namespace = p_namespace and o.key = i.key
			and o.started_at >= case when l.at > l.horizon then l.horizon else l.at - i.kept end
			and o.started_at < case when l.at > l.horizon then 'infinity' else p_now - i.kept end
		order by o.started_at limit {{ $maxDeleted }}
	) k;
	if v_expired is not null then
		delete from pgqueue.resource_start s where s.namespace = p_namespace and s.ctid = any (v_expired);
	end if;
	insert into pgqueue.resource_start as s (namespace, key, started_at, tasks, extra, last_at)
	select p_namespace, n.key, n.started_at, n.tasks, n.extra, p_now
	from unnest(v_keys, v_times, v_starts, v_extras) n (key, started_at, tasks, extra)
	on conflict on constraint resource_start_pkey do update
	set tasks = s.tasks + excluded.tasks, extra = s.extra + excluded.extra, last_at = greatest(s.last_at, excluded.last_at);
end
$$;
