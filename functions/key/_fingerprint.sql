-- Two requests with one window key are the same request when this hash is the same. The start counts as it was asked for: an instant as an instant,
-- a delay as a delay. Policy (attempts, backoff, timeout, lease, expiry) is not in it: a difference there is reported as policy_drift and is no conflict.
-- Nor are the members of metadata that carry a trace context, which differ each time a request is repeated.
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
	p_request.active_key, p_request.window_key, to_jsonb(p_request.resource_keys), p_request.payload,
	case when jsonb_typeof(p_request.metadata) = 'object' then nullif(p_request.metadata - array['traceparent', 'tracestate'], '{}') else p_request.metadata end)
	-- Newer fields count only if they are set. No fairness key has a control character, so the two cannot be confused.
	|| to_jsonb(array_remove(array[p_request.fairness_key, E'\x01' || p_request.sequence_key], null)))
$$;
