{{- /* Moving the bound of a wait list costs a query, and a stale bound only a few dead entries. So it moves once in several
writes, after many starts, or if the list may have a proxy. */ -}}
{{- $advanceEvery := 4 -}}
{{- $manyStarts := 16 -}}
-- Writes what a claim has changed in the resource keys p_capacities, which it has locked, and returns them with their saved wait lists. A
-- key's field "requesters" lists its tasks among p_started. p_costs maps the ID of each task with costs to them. p_fence: the last fencing
-- token.
create or replace function pgqueue._save_capacities(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_started pgqueue.claimed_task[], p_costs jsonb, p_fence bigint,
	p_now timestamptz)
returns pgqueue._key_capacity[]
language plpgsql
volatile
as $$
declare
	v_capacity pgqueue._key_capacity;
	v_key text;
	v_stalls uuid[];
	v_advance boolean;
	v_rated boolean;
	v_min_writes bigint;
	v_max_writes bigint;
begin
	foreach v_capacity in array p_capacities loop
		v_advance := v_advance or cardinality(v_capacity.wait_lists) > 0
			and (v_capacity.writes % {{ $advanceEvery }} = {{ $advanceEvery }} - 1 or cardinality(v_capacity.requesters) > {{ $manyStarts }}
				or (v_capacity.wait_lists[1]).proxy is not null);
		v_rated := v_rated or v_capacity.per is not null;
		v_min_writes := least(v_min_writes, v_capacity.writes);
		v_max_writes := greatest(v_max_writes, v_capacity.writes);
		continue when v_capacity.stalls = '{}';
		-- This precedes the move of the bounds, so that a task which relies on one of these rows is either visible then, or keeps the row.
		v_key := v_capacity.key;
		v_stalls := v_capacity.stalls;
		delete from pgqueue.resource_stall s
		where s.namespace = p_namespace and s.ctid = any (array(
			select o.ctid from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = v_key and o.id = any (v_stalls)
			for update skip locked));
	end loop;
	if v_advance then
		p_capacities := pgqueue._advance_wait_lists(p_namespace, p_capacities);
	end if;
	perform pgqueue._save_holders(p_namespace, p_capacities, p_fence, v_min_writes, v_max_writes);
	if v_rated then
		perform pgqueue._delete_charges(p_namespace, p_capacities);
		if p_started is not null then
			perform pgqueue._record_starts(p_namespace, p_capacities, p_costs, p_now);
			if p_costs is not null then
				perform pgqueue._record_charges(p_namespace, p_started, p_capacities, p_costs, p_now);
			end if;
		end if;
	end if;
	return p_capacities;
end
$$;
