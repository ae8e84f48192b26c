-- Returns the hash, or fingerprint, of an enqueue request. Two requests with the same window key count as identical if their fingerprints
-- are equal. The start time is hashed as it was given: run_after as an instant, and delay as a duration. Fingerprints are stored in
-- unique_window, so a change to this function must not change the hash of any request that an earlier version accepted.
--
-- The policy (attempts, backoff, timeout, lease, expiry) is not hashed, because a repeated request may have a different policy. Its receipt
-- then has policy_drift set. The trace context in the metadata is not hashed either, because it differs each time a request is repeated.
create or replace function pgqueue._fingerprint(p_request pgqueue._request)
returns bytea
language sql
stable
parallel safe
as $$
select pgqueue._sha256(jsonb_build_array(
	1, 'request', p_request.task_name, coalesce(p_request.queue, 'default'), coalesce(p_request.priority, 0),
	extract(epoch from p_request.run_after),
	case when p_request.delay is not null then jsonb_build_array(
		extract(year from p_request.delay) * 12 + extract(month from p_request.delay),
		extract(day from p_request.delay),
		extract(hour from p_request.delay) * 3600 + extract(minute from p_request.delay) * 60 + extract(second from p_request.delay))
	end,
	p_request.active_key, p_request.window_key, to_jsonb(p_request.resource_keys), pgqueue._comparable(p_request.payload),
	pgqueue._without_trace(p_request.metadata, p_request.metadata ->> {{ template "trace fields" }}))
	-- The fairness key and sequence key are hashed only if set, so that the fingerprints stored by versions without these fields stay
	-- valid. The sequence key gets the prefix U+0001, which no fairness key contains, so that the two kinds of key cannot hash alike.
	|| to_jsonb(array_remove(array[p_request.fairness_key, E'\x01' || p_request.sequence_key], null)))
$$;
