-- Does a request without a window keep all rules that can be checked without its type?
create or replace function pgqueue._in_order(p_namespace text, p_request pgqueue._request)
returns boolean
language sql
stable
parallel safe
as $$
select (pgqueue._plain(p_namespace, p_request.task_name, p_request.queue, p_request.active_key, p_request.priority, p_request.max_attempts,
		p_request.payload, num_nonnulls(p_request.run_after, p_request.scheduled_at, p_request.on_duplicate, p_request.delay_at_most, p_request.group_id, p_request.delay, p_request.backoff,
			p_request.max_backoff, p_request.timeout, p_request.lease, p_request.window_key, p_request.window_length))
		and pgqueue._plain_extras(p_request.metadata, p_request.resource_keys)
	or pgqueue._keeps_rules(p_namespace, p_request)) and pgqueue._plain_key(p_request.fairness_key)
$$;
