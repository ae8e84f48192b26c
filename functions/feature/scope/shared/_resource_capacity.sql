-- Returns the exact result of _read_capacities as rows.
create or replace function pgqueue._resource_capacity(p_namespace text, p_requests pgqueue._slot_request[], p_now timestamptz)
returns setof pgqueue._key_capacity
language plpgsql
stable
as $$
begin
	return query select r.* from unnest(pgqueue._read_capacities(p_namespace, p_requests, p_now, false)) r;
end
$$;
