-- Fills in the defaults of a request's type. The request is marked as resolved if the type asks for nothing else; otherwise _resolve has to look at
-- it.
create or replace function pgqueue._typed(p_request pgqueue._request, p_type pgqueue.task_type)
returns pgqueue._request
language sql
stable
parallel safe
as $$
select row(p_request.task_name, p_request.payload, coalesce(p_request.queue, p_type.queue), coalesce(p_request.priority, p_type.priority),
	p_request.run_after, p_request.delay, p_request.active_key, p_request.window_key, p_request.window_length,
	coalesce(p_request.max_attempts, p_type.max_attempts), coalesce(p_request.backoff, p_type.backoff),
	coalesce(p_request.max_backoff, p_type.max_backoff), coalesce(p_request.timeout, p_type.timeout), coalesce(p_request.lease, p_type.lease),
	case when p_type.resource_keys is null then p_request.resource_keys else pgqueue._declared_resources(p_type.resource_keys, p_request) end,
	p_request.metadata, p_request.scheduled_at, coalesce(p_request.on_duplicate, p_type.on_duplicate),
	p_request.delay_at_most, p_request.group_id, p_request.grouped, p_request.awaits, p_request."unique" or coalesce(p_type.active_selector::text = '$', false),
	p_request.ordinal, (p_request.refusal).error_code is null and num_nonnulls(p_request.window_key, p_request.window_length) = 0
		and not coalesce(p_type.window_required, false) and pgqueue._size_error('payload', p_request.payload, p_type.max_payload_bytes) is null
		and case when p_type.active_selector is null then p_request.active_key is not null or not coalesce(p_type.active_required, false)
			else p_type.active_selector::text = '$' and p_request.active_key is null end,
	p_request.refusal, coalesce(p_request.fairness_key, pgqueue._declared_fairness(p_type.fairness_key, coalesce(p_request.payload, 'null'))))::pgqueue._request
$$;
