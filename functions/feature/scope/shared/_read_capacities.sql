{{- /* Checking this many holders costs little more than the rest of the query. */ -}}
{{- $fewHolders := 32 -}}
{{- /* Holders checked for each requester. It exceeds 1, so that ended holders are dropped faster than new ones are added. */ -}}
{{- $checked := 3 -}}
{{- /* The stored state of the resource key that is the argument. It moves to resource_state with its eighth write (see _save_holders). For
a row of resource_key, "writes" is capped at 7, so that a value of 8 or more says which table row_id belongs to. */ -}}
{{- define "key state" -}}
(select o.ctid as row_id, o.writes, o.holders, o.first_id, o.first_until, o.fence, o.lines, o.rate_bound,
				o.below_limit_since, o.recent_starts, o.usable_slots
			from pgqueue.resource_state o where o.namespace = p_namespace and o.key = {{ . }}
			order by o.epoch desc limit 1)
			union all
			select o.ctid, least(o.writes, {{ template "max cold" }}), o.holders, o.first_id, o.first_until, o.fence, o.lines, o.rate_bound,
				o.below_limit_since, o.recent_starts, o.usable_slots
			from pgqueue.resource_key o where o.namespace = p_namespace and o.key = {{ . }}
			limit 1
{{- end -}}
-- Returns the limits and current state of each resource key in p_requests, whose tasks become its requesters.
-- The result is current only if the caller locked the keys' rows in an earlier statement.
--
-- p_estimate: while half of a key's capacity is certainly free, check only a few recorded holders for each requester, and move them to
-- the end of the list. The others count as running, so "free" can be too low, but the work does not grow with the number of running tasks.
create or replace function pgqueue._read_capacities(
	p_namespace text, p_requests pgqueue._slot_request[], p_now timestamptz, p_estimate boolean)
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[] := array[]::pgqueue._key_capacity[];
	v_key record;
	v_unknown text[];
	v_incomplete boolean;
	v_reserved boolean;
	v_rated boolean;
begin
	for v_key in
		select a.key, a.tasks, l.*, k.row_id, k.writes, k.first_id, k.first_until, k.fence, k.lines, k.below_limit_since,
			k.recent_starts, h.*,
			array(select o.id from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = a.key) as stalls
		from unnest(p_requests) a
		cross join lateral (
			-- Use the first capacity that applies: the key's own, that of its class (see _key_class), 1000 if a rate is set, that of the
			-- scope *, and finally 1. Only an upgrade from schema 3, which did not limit resource keys, creates the scope *.
			select coalesce(min(s.capacity) filter (where n.own), min(s.capacity) filter (where not n.own),
					case when min(s.rate) is not null then {{ template "max capacity" }} end, min(s.capacity), 1) as capacity,
				coalesce(min(s.rate) filter (where n.own), min(s.rate)) as rate,
				coalesce(min(s.per) filter (where n.own), min(s.per)) as per, max(s.closed_until) as closed_until
			from unnest(array[a.key, pgqueue._key_class(a.key), '*'], '{true,false}'::boolean[]) n (key, own)
			cross join lateral (
				select o.capacity, o.rate, o.per, o.closed_until from pgqueue.scope o where o.namespace = p_namespace and o.key = n.key
				offset 0
			) s
		) l
		left join lateral (
			{{ template "key state" "a.key" }}
		) k on true
		cross join lateral (
			select case when p_estimate and cardinality(k.holders) between {{ $fewHolders }} + 1 and l.capacity / 2 - cardinality(a.tasks)
				then {{ $checked }} * cardinality(a.tasks) else cardinality(k.holders) end
		) n (checked)
		cross join lateral (
			select coalesce(k.holders[n.checked + 1:] || array_agg(distinct i.id) filter (where t.holds), '{}') as holders,
				array_agg(i.id) filter (where t.holds is not true) as ended
			from unnest(k.holders[:n.checked]) i (id)
			left join lateral (
				-- An enqueue with on_duplicate => 'LATEST' may have replaced the task's keys after it was recorded as a holder.
				select o.status = 'RUNNING' and a.key = any (o.resource_keys) as holds
				from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1
			) t on true
		) h
	loop
		v_capacities := array_append(v_capacities, row(v_key.key, /* requesters */ v_key.tasks,
			/* free */ case when v_key.closed_until > p_now then 0 else v_key.capacity - cardinality(v_key.holders) end,
			v_key.capacity, v_key.rate, v_key.per, v_key.closed_until,
			/* opens_at */ case when v_key.closed_until > p_now then v_key.closed_until end,
			v_key.row_id, v_key.writes, v_key.fence, v_key.holders, v_key.ended,
			/* wait_lists */ coalesce(v_key.lines, '{}'), v_key.stalls, v_key.below_limit_since, v_key.recent_starts,
			case when v_key.first_until > p_now then v_key.first_id end, /* first_priority */ null, /* first_due */ null,
			/* first_cost */ null, /* budget */ null, /* grows_at */ null)::pgqueue._key_capacity);
		if v_key.lines is null or v_key.writes = 0 then -- a new row may replace one that was pruned while tasks waited
			v_unknown := array_append(v_unknown, v_key.key);
		end if;
		if cardinality(v_key.lines) > 1 or (v_key.lines[1]).proxy is not null or cardinality(v_key.stalls) > 0 then
			v_incomplete := true;
		end if;
		v_reserved := v_reserved or v_key.first_until > p_now;
		v_rated := v_rated or v_key.rate is not null;
	end loop;
	if v_unknown is not null then
		v_capacities := pgqueue._find_wait_lists(p_namespace, v_capacities, v_unknown);
	end if;
	if v_incomplete then
		v_capacities := pgqueue._complete_wait_lists(p_namespace, v_capacities);
	end if;
	if v_reserved then
		v_capacities := pgqueue._read_reservations(p_namespace, v_capacities, p_now);
	end if;
	if v_rated then
		v_capacities := pgqueue._read_rates(p_namespace, v_capacities, p_now);
	end if;
	return v_capacities;
end
$$;
