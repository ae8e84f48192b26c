-- Acquires the window keys of the requests for which p_wanted is true, and returns the task IDs (from p_ids) of the requests that acquired
-- theirs. A key that is new or has expired is assigned to the request's task, and is valid from p_now for the request's window_length. If a
-- key is still valid for another task, its row is only locked. If several requests have the same key, only the one with the lowest task ID
-- can acquire it. A second call with the same task IDs restarts their keys' periods of validity.
create or replace function pgqueue._take_windows(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_wanted boolean[], p_now timestamptz)
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_taken uuid[];
begin
	with taken as (
		insert into pgqueue.unique_window as w (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at,
			expires_at)
		select distinct on (i.window_hash) p_namespace, i.window_hash, i.id, i.fingerprint, i.policy_hash, i.task_name, i.window_key, p_now,
			pgqueue._add_delay(p_now, i.window_length)
		from rows from (unnest(p_ids, p_wanted), unnest(p_requests)) i (id, wanted)
		where i.wanted and i.window_hash is not null
		order by i.window_hash, i.id
		on conflict (namespace, key) do update
		set task_id = excluded.task_id, task_status = null, fingerprint = excluded.fingerprint, policy_hash = excluded.policy_hash,
			accepted_at = excluded.accepted_at, expires_at = excluded.expires_at
		where w.expires_at <= excluded.accepted_at or w.task_id = excluded.task_id
		returning w.task_id
	)
	select array_agg(t.task_id) into v_taken from taken t;
	return v_taken;
end
$$;
