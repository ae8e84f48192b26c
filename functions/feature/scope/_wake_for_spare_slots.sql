-- Wakes tasks that wait for the resource keys in p_capacities, if those keys still have free slots after a claim (see _admit). A key's slot
-- can stay free because the claimed task that needed it was blocked by another of its resource keys, or had to leave the slot to a task
-- that precedes it in claim order (see _blocking_keys). A slot that is reserved for a waiting task (the field first_id, see _reserve_slots)
-- does not count as free.
--
-- p_capacities: the state of each resource key. Its field "asking" lists the claimed tasks that need the key. The caller has removed the
-- blocked tasks from that list, so only the tasks that started remain.
-- Returns the queues to notify, or null if no key has a free slot.
create or replace function pgqueue._wake_for_spare_slots(p_namespace text, p_capacities pgqueue._room[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_keys text[];
	v_slots integer[];
begin
	select array_agg(r.key), array_agg(u.slots) into v_keys, v_slots
	from unnest(p_capacities) r
	cross join lateral (select r.free - cardinality(r.asking) - (r.first_id is not null)::integer as slots) u
	where u.slots > 0;
	if v_keys is null then
		return null;
	end if;
	return array(select distinct q from pgqueue._wake(p_namespace, v_keys, v_slots) q);
end
$$;
