-- Wakes waiting tasks for the slots that a claim left unused, because the claimed tasks were blocked by another key or had to leave the
-- slots to earlier tasks. In each element of p_capacities, the field "asking" lists the tasks that started. Returns the queues to notify,
-- or null if no slot is left.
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
