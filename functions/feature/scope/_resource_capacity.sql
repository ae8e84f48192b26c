-- Returns the exact result of _read_rooms as rows.
create or replace function pgqueue._resource_capacity(p_namespace text, p_requests pgqueue._asking[], p_now timestamptz)
returns setof pgqueue._room
language plpgsql
stable
as $$
begin
	return query select r.* from unnest(pgqueue._read_rooms(p_namespace, p_requests, p_now, false)) r;
end
$$;
