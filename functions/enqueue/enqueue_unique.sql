create or replace function pgqueue.enqueue_unique(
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
	v_namespace text := pgqueue._authorized('enqueue_unique', enqueue_unique.namespace);
	v_receipt pgqueue.receipt;
begin
	if enqueue_unique.wait is not false and enqueue_unique.active_key is not null and num_nonnulls(enqueue_unique.run_after, enqueue_unique.delay,
			enqueue_unique.window_key, enqueue_unique.window_length, enqueue_unique.backoff, enqueue_unique.max_backoff, enqueue_unique.timeout,
			enqueue_unique.lease, enqueue_unique.scheduled_at, enqueue_unique.on_duplicate, enqueue_unique.delay_at_most, enqueue_unique.group_id, enqueue_unique.fairness_key) = 0 then
		v_receipt := pgqueue._enqueue(v_namespace, enqueue_unique.task_name, enqueue_unique.payload, enqueue_unique.queue, enqueue_unique.priority,
			enqueue_unique.active_key, enqueue_unique.max_attempts, enqueue_unique.resource_keys, enqueue_unique.metadata, true);
	else
		v_receipt := pgqueue._gate(v_namespace, row(enqueue_unique.task_name, enqueue_unique.payload, enqueue_unique.queue, enqueue_unique.priority,
			enqueue_unique.run_after, enqueue_unique.delay, enqueue_unique.active_key, enqueue_unique.window_key, enqueue_unique.window_length,
			enqueue_unique.max_attempts, enqueue_unique.backoff, enqueue_unique.max_backoff, enqueue_unique.timeout, enqueue_unique.lease,
			enqueue_unique.resource_keys, enqueue_unique.metadata, enqueue_unique.scheduled_at, enqueue_unique.on_duplicate, enqueue_unique.delay_at_most,
			enqueue_unique.group_id, null, null, true, 1, false, null, enqueue_unique.fairness_key)::pgqueue._request, coalesce(enqueue_unique.wait, true));
	end if;
	if v_receipt.disposition = 'CREATED' then
		perform pgqueue._notify(v_namespace, q) from pgqueue._listened(v_namespace, v_receipt.queue, v_receipt.created_at, v_receipt.run_after) q;
	elsif v_receipt.error_code is not null then
		perform pgqueue._raise(v_receipt);
	end if;
	return v_receipt;
end
$$;
comment on function pgqueue.enqueue_unique is
'Enqueues a task unless one with the same key exists. If no key is passed or declared, the active key is derived from the task name, queue and payload; see pgqueue.unique_key. With on_duplicate LATEST or BY_PAYLOAD, it is also derived when there is only a window key.
Returns a receipt for the new task (CREATED) or the existing one (REUSED, in which case this call''s payload is dropped).
Arguments and errors are the same as for pgqueue.enqueue.';
