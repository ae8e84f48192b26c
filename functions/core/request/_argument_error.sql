-- Validates the arguments of an enqueue. Returns an error receipt for the first violated rule, or null if they are valid. p_max_bytes: the
-- payload's size limit. This function is expensive to compile, so _resolve calls it only for a request that fails its quick checks.
-- A schedule's tick has stored values, and so has a request that its caller has marked as resolved in advance, such as a copy. Those may
-- have any nesting, because older releases had no limit.
create or replace function pgqueue._argument_error(p_namespace text, p_request pgqueue._request, p_max_bytes integer default 1048576)
returns pgqueue.receipt
language plpgsql
stable
parallel safe
as $$
declare
	v_stored constant boolean := p_request.resolved is true or p_request.tick is not null;
	v_message text := coalesce(
		pgqueue._name_error('namespace', p_namespace, 48),
		pgqueue._name_error('task_name', p_request.task_name, 200),
		pgqueue._name_error('queue', coalesce(p_request.queue, 'default'), 200),
		case
			when p_request.priority not between -100 and 100 then format('priority is %s, it must be from -100 to 100', p_request.priority)
			when num_nonnulls(p_request.run_after, p_request.delay) > 1 then
				format('run_after (%s) and delay (%s) are mutually exclusive', p_request.run_after, p_request.delay)
			when p_request.run_after < '0001-01-01 UTC' or p_request.run_after >= '10000-01-01 UTC' then
				format('run_after is %s, it must be a time in the years 1 to 9999', p_request.run_after)
			when p_request.scheduled_at < '0001-01-01 UTC' or p_request.scheduled_at >= '10000-01-01 UTC' then
				format('scheduled_at is %s, it must be a time in the years 1 to 9999', p_request.scheduled_at)
			when p_request.delay not between interval '0' and interval '1000 years' then
				format('delay is %s, it must not be negative, nor longer than 1000 years', p_request.delay)
			when p_request.on_duplicate not in ('REUSE', 'LATEST') then
				format('on_duplicate is %s, it must be REUSE or LATEST', pgqueue._excerpt(to_jsonb(p_request.on_duplicate)))
			when p_request.delay_at_most is not null
				and (p_request.delay <= p_request.delay_at_most and p_request.on_duplicate = 'LATEST') is not true then
				format('delay_at_most is %s, it must be at least the delay (%s) and requires on_duplicate LATEST', p_request.delay_at_most,
					coalesce(p_request.delay::text, 'none'))
			when p_request.max_attempts not between 1 and 10000 then
				format('max_attempts is %s, it must be from 1 to 10000', p_request.max_attempts)
			when array_ndims(p_request.resource_keys) > 1 then 'resource_keys must have one dimension'
			when cardinality(p_request.resource_keys) > 16 then
				format('resource_keys has %s keys, at most 16 are allowed', cardinality(p_request.resource_keys))
		end,
		pgqueue._expiry_error(p_request.expires_at, p_request.expires_after, p_request.run_after),
		pgqueue._size_error('payload', p_request.payload, p_max_bytes, v_stored) || ' for task ' || to_jsonb(p_request.task_name),
		pgqueue._size_error('metadata', p_request.metadata, 65536, v_stored));
	v_key text;
begin
	if v_message is null and num_nonnulls(p_request.backoff, p_request.max_backoff, p_request.timeout, p_request.lease) > 0 then
		select pgqueue._duration_error(l.name, l.value) into v_message
		from (values ('backoff', p_request.backoff), ('max_backoff', p_request.max_backoff), ('timeout', p_request.timeout),
			('lease', p_request.lease))
			l (name, value)
		where pgqueue._duration_error(l.name, l.value) is not null
		limit 1;
	end if;
	if v_message is not null then
		return pgqueue._error_receipt(case when p_namespace is null or p_request.task_name is null then '22004' else '22023' end,
			v_message);
	end if;
	foreach v_key in array coalesce(p_request.resource_keys, '{}') loop
		if v_key ~ E'\\*' then
			return pgqueue._error_receipt('PQ006', format('invalid_key: resource key %s has a *, which is reserved for key classes',
				pgqueue._excerpt(to_jsonb(v_key))), jsonb_build_object('key_kind', 'resource key', 'rule', 'star'));
		end if;
		if v_key is null or (pgqueue._key_error('resource key', v_key)).error_code is not null then
			return pgqueue._key_error('resource key', coalesce(v_key, ''));
		end if;
	end loop;
	return null;
end
$$;
