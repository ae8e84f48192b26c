{{- /* The columns that both tables get from the _key_capacity r. rate_bound: its rate holds tasks back, and not its capacity. */ -}}
{{- define "saved state" -}}
holders = r.holders || r.requesters, lines = r.wait_lists, fence = p_fence, writes = r.writes + 1,
			rate_bound = r.rate is not null and (r.budget <= r.capacity - cardinality(r.holders)
				or 2 * (cardinality(r.holders) + cardinality(r.requesters)) < r.capacity)
				and cardinality(r.holders) + cardinality(r.requesters) < r.capacity,
			below_limit_since = case when {{ template "has slots to pass on" "r" }} then r.below_limit_since end,
			recent_starts = r.recent_starts, usable_slots = r.free + cardinality(r.holders)
{{- end -}}
-- Adds the tasks that are starting to the holders of their resource keys, and stores their wait lists and the token p_fence. p_capacities
-- has one element per resource key, whose field "requesters" lists those tasks. The caller has locked the keys' rows.
--
-- A key's state starts out in resource_key. The eighth write of that state moves it to resource_state, which holds the state of frequently
-- used keys. That write also updates the row in resource_key. Above READ COMMITTED, a transaction whose snapshot predates the move
-- therefore gets a serialization failure when it locks that row, and cannot use the outdated state in it.
--
-- p_min_writes and p_max_writes are the lowest and highest value of the field "writes" in p_capacities, which counts the earlier writes of
-- a key's state. They let the function skip statements that would change nothing.
create or replace function pgqueue._save_holders(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_fence bigint, p_min_writes bigint, p_max_writes bigint)
returns void
language plpgsql
volatile
as $$
begin
	if p_max_writes >= {{ template "min hot" }} then
		update pgqueue.resource_state s
		set {{ template "saved state" }}, epoch = (r.writes + 1) / {{ template "min hot" }}
		from unnest(p_capacities) r
		where s.namespace = p_namespace and s.ctid = r.row_id and r.writes >= {{ template "min hot" }};
	end if;
	if p_min_writes < {{ template "min hot" }} then
		update pgqueue.resource_key s
		set {{ template "saved state" }}
		from unnest(p_capacities) r
		where s.namespace = p_namespace and s.ctid = r.row_id and r.writes < {{ template "min hot" }}
			-- Skip the row of a new resource key if _add_resource_keys has already inserted it with the holders r.requesters and the
			-- fencing token p_fence.
			and (s.fence <> p_fence or s.holders <> r.requesters or cardinality(r.wait_lists) > 0);
		if p_max_writes >= {{ template "max cold" }} then
			insert into pgqueue.resource_state (namespace, key, epoch, writes, holders, first_id, first_until, fence, lines, rate_bound,
				below_limit_since, recent_starts, usable_slots)
			select k.namespace, k.key, 1, {{ template "min hot" }}, k.holders, k.first_id, k.first_until, k.fence, k.lines, k.rate_bound,
				k.below_limit_since, k.recent_starts, k.usable_slots
			from pgqueue.resource_key k
			where k.namespace = p_namespace and k.ctid = any (array(
				select o.row_id
				from unnest(p_capacities) r
				cross join lateral (
					select u.ctid as row_id from pgqueue.resource_key u where u.namespace = p_namespace and u.key = r.key limit 1
				) o
				where r.writes = {{ template "max cold" }}));
		end if;
	end if;
end
$$;
