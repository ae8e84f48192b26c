-- Returns a new ID for the task of a request whose creation time has moved to p_now, for example because the enqueue waited for a lock.
-- A preassigned ID is kept. The ID and the time are stored in the rows of the request's keys, which the caller must have taken.
create or replace function pgqueue._renew_id(p_namespace text, p_request pgqueue._request, p_now timestamptz)
returns uuid
language plpgsql
volatile
as $$
declare
	v_id constant uuid := coalesce(p_request.task_id, pgqueue._new_id(p_now));
begin
	perform pgqueue._update_key_rows(p_namespace, p_request, v_id, p_now);
	return v_id;
end
$$;
