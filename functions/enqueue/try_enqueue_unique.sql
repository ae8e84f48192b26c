create or replace function pgqueue.try_enqueue_unique(
	task_name text,
	payload jsonb default null,
	queue text default null,
	priority integer default null,
	run_after timestamptz default null,
	delay interval default null,
	active_key text default null,
	window_key text default null,
	window_length interval default null,
	max_attempts integer default null,
	backoff interval default null,
	max_backoff interval default null,
	timeout interval default null,
	lease interval default null,
	resource_keys text[] default null,
	metadata jsonb default null,
	scheduled_at timestamptz default null,
	on_duplicate text default null,
	delay_at_most interval default null,
	group_id uuid default null,
	wait boolean default null,
	namespace text default null,
	fairness_key text default null)
returns pgqueue.receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('try_enqueue_unique', try_enqueue_unique.namespace);
	v_receipt pgqueue.receipt;
begin
	if try_enqueue_unique.wait is not false and try_enqueue_unique.active_key is not null and num_nonnulls(try_enqueue_unique.run_after,
			try_enqueue_unique.delay, try_enqueue_unique.window_key, try_enqueue_unique.window_length, try_enqueue_unique.backoff,
			try_enqueue_unique.max_backoff, try_enqueue_unique.timeout, try_enqueue_unique.lease, try_enqueue_unique.scheduled_at,
			try_enqueue_unique.on_duplicate, try_enqueue_unique.delay_at_most, try_enqueue_unique.group_id, try_enqueue_unique.fairness_key) = 0 then
		v_receipt := pgqueue._enqueue(v_namespace, try_enqueue_unique.task_name, try_enqueue_unique.payload, try_enqueue_unique.queue,
			try_enqueue_unique.priority, try_enqueue_unique.active_key, try_enqueue_unique.max_attempts, try_enqueue_unique.resource_keys,
			try_enqueue_unique.metadata, true);
	else
		v_receipt := pgqueue._gate(v_namespace, row(try_enqueue_unique.task_name, try_enqueue_unique.payload, try_enqueue_unique.queue,
			try_enqueue_unique.priority, try_enqueue_unique.run_after, try_enqueue_unique.delay, try_enqueue_unique.active_key,
			try_enqueue_unique.window_key, try_enqueue_unique.window_length, try_enqueue_unique.max_attempts, try_enqueue_unique.backoff,
			try_enqueue_unique.max_backoff, try_enqueue_unique.timeout, try_enqueue_unique.lease, try_enqueue_unique.resource_keys,
			try_enqueue_unique.metadata, try_enqueue_unique.scheduled_at, try_enqueue_unique.on_duplicate, try_enqueue_unique.delay_at_most,
			try_enqueue_unique.group_id, null, null, true, 1, false, null, try_enqueue_unique.fairness_key)::pgqueue._request, coalesce(try_enqueue_unique.wait, true));
	end if;
	if v_receipt.disposition = 'CREATED' then
		perform pgqueue._notify(v_namespace, q) from pgqueue._listened(v_namespace, v_receipt.queue, v_receipt.created_at, v_receipt.run_after) q;
	end if;
	return v_receipt;
end
$$;
comment on function pgqueue.try_enqueue_unique is
'Like pgqueue.enqueue_unique, but returns a rejection in the receipt instead of raising it, so the caller''s transaction can continue. error_code is null if the task was accepted. Otherwise see error_message, error_detail, conflicting_task_id and conflicting_holder_id.';
