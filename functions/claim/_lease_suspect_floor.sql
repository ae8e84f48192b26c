-- Returns the _suspect_floor of a lease whose list of suspects was read as p_suspects. If they have all ended, it clears that list, so that
-- later claims skip this call.
create or replace function pgqueue._lease_suspect_floor(p_namespace text, p_lease_id uuid, p_suspects uuid[])
returns integer
language plpgsql
volatile
as $$
declare
	v_floor integer;
begin
	select pgqueue._suspect_floor(cardinality(s.ids), s.lowest) into v_floor
	from pgqueue._running_suspects(p_namespace, p_lease_id, null) s;
	if v_floor = 0 then
		update pgqueue.lease l set suspects = null where l.namespace = p_namespace and l.id = p_lease_id and l.suspects = p_suspects;
	end if;
	return v_floor;
end
$$;
