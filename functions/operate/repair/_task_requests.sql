-- Returns, for each task, its ID and a JSON request in the format of enqueue_many that would enqueue the task again. The rows are in input
-- order, and unknown IDs are skipped. A request has run_after only if the task has never been claimed and is due after p_now.
-- Its origin has requested_at for any task, and latest only if the task itself shows that its request was LATEST. It has
-- discarded_at if a discard could no longer change the task, which lets replace_originals tell that none has come after the export.
create or replace function pgqueue._task_requests(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns setof pgqueue.exported_task
language plpgsql
stable
as $$
begin
	return query
	select t.id,
		jsonb_strip_nulls(jsonb_build_object(
			'task_name', t.name, 'queue', t.queue, 'priority', t.priority, 'max_attempts', least(t.max_attempts, 10000),
			'run_after', case when t.status = 'READY' and t.lease_number = 0 and t.run_after > p_now then t.run_after end,
			'scheduled_at', t.scheduled_at, 'active_key', t.active_key,
			'unique', case when t.lock_key is not null and t.active_key is null then true end,
			'resource_keys', t.resource_keys, 'resource_costs', t.policy -> 'resource_costs', 'fairness_key', t.fairness_key,
			'sequence_key', t.sequence_key, 'continue_sequence',
			case when t.sequence_key is not null then t.policy -> 'continue_sequence' end,
			'backoff', pgqueue._policy_interval(t.policy, 'backoff'), 'max_backoff', pgqueue._policy_interval(t.policy, 'max_backoff'),
			'timeout', pgqueue._policy_interval(t.policy, 'timeout'), 'lease', pgqueue._policy_interval(t.policy, 'lease'),
			'expires_at', t.expires_at,
			'on_duplicate', case when t.follows then 'LATEST' end,
			'origin', jsonb_build_object('id', t.id, 'requested_at', t.payload_time,
				'discarded_at', case when t.status = 'DISCARDED' and e.halts is not true then t.finished_at end,
				'latest', case when t.requested_at is not null then true end)))
		-- The payload and metadata are added after jsonb_strip_nulls, which would also remove the nulls inside them.
		|| jsonb_build_object('payload', t.payload)
		|| case when t.metadata is null then '{}' else jsonb_build_object('metadata', t.metadata) end
	from unnest(p_task_ids) with ordinality i (id, ordinal)
	cross join lateral (
		select o.id, o.name, o.queue, o.priority, o.max_attempts, o.status, o.lease_number, o.run_after, o.scheduled_at, o.active_key,
			o.lock_key, o.resource_keys, o.fairness_key, o.sequence_key, o.policy, o.expires_at, o.payload, o.metadata, o.requested_at,
			o.finished_at, o.status = 'READY' and pgqueue._is_wait(o.waits_for, 'task') and o.requested_at is not null as follows,
			{{ template "payload time" "o" }} as payload_time
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = i.id
		limit 1
	) t
	left join lateral {{ template "entry of" "i.id" }} e on true
	order by i.ordinal;
end
$$;
