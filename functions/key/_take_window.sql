-- Writes the row of a window key that is not open. The window begins now, when the request is accepted, and later requests do not prolong it. False:
-- another transaction has written the row meanwhile; look again.
-- p_expired: accepted_at of the row that is there already; null when there is none.
create or replace function pgqueue._take_window(
	p_namespace text, p_key uuid, p_request pgqueue._request, p_task_id uuid, p_policy_hash bytea, p_expired timestamptz)
returns boolean
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_fingerprint bytea := pgqueue._fingerprint(p_request);
begin
	if p_expired is null then
		insert into pgqueue.unique_window (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at, expires_at)
		values (p_namespace, p_key, p_task_id, v_fingerprint, p_policy_hash, p_request.task_name, p_request.window_key,
			v_now, pgqueue._later(v_now, p_request.window_length))
		on conflict do nothing;
	else
		update pgqueue.unique_window w
		set task_id = p_task_id, task_status = null, fingerprint = v_fingerprint, policy_hash = p_policy_hash,
			accepted_at = v_now, expires_at = pgqueue._later(v_now, p_request.window_length)
		where w.namespace = p_namespace and w.key = p_key and w.accepted_at = p_expired;
	end if;
	return found;
end
$$;
