-- Wakes waiting tasks for the slots that a claim left unused, because its own tasks wait for another key or come later in claim order. In
-- p_rooms, asking holds the tasks that started. Returns the queues to notify, or null if no slot is left.
create or replace function pgqueue._pass_on(p_namespace text, p_rooms pgqueue._room[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_keys text[];
	v_places integer[];
begin
	select array_agg(r.key), array_agg(u.places) into v_keys, v_places
	from unnest(p_rooms) r
	cross join lateral (select r.free - cardinality(r.asking) - (r.first_id is not null)::integer as places) u
	where u.places > 0;
	if v_keys is null then
		return null;
	end if;
	return array(select distinct q from pgqueue._wake(p_namespace, v_keys, v_places) q);
end
$$;
