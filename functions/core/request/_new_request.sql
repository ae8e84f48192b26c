{{- /* A request's fields, as the parameters of the four enqueue functions. Only this file and enqueue_arrays list the fields. */ -}}
{{- define "enqueue parameters" }}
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
	fairness_key text default null,
	sequence_key text default null,
	continue_sequence boolean default null,
	expires_at timestamptz default null,
	expires_after interval default null,
	window_key_only boolean default null,
	resource_costs jsonb default null
{{- end }}

{{- /* The fields of a request, as the arguments that the four enqueue functions pass to _new_request. */ -}}
{{- define "request arguments" -}}
task_name, payload, queue, priority, run_after, delay, active_key, window_key, window_length, max_attempts, backoff,
		max_backoff, timeout, lease, resource_keys, metadata, scheduled_at, on_duplicate, delay_at_most, group_id, fairness_key,
		sequence_key, continue_sequence,
		expires_at, expires_after, window_key_only, resource_costs
{{- end }}

{{- /* The fields of a request, as the members of an item of enqueue_many, with their JSON types. "value" allows any type. */ -}}
{{- define "item members" -}}
"task_name": "string", "payload": "value", "queue": "string", "priority": "number",
		"run_after": "string", "delay": "string", "active_key": "string", "window_key": "string", "window_length": "string",
		"max_attempts": "number", "backoff": "string", "max_backoff": "string", "timeout": "string", "lease": "string",
		"resource_keys": "array of strings", "metadata": "value", "scheduled_at": "string", "on_duplicate": "string",
		"delay_at_most": "string", "fairness_key": "string", "sequence_key": "string", "continue_sequence": "boolean",
		"expires_at": "string", "expires_after": "string", "window_key_only": "boolean", "resource_costs": "value"
{{- end -}}

-- Packs the arguments of an enqueue into a request, which _resolve has yet to validate and complete. The planner inlines this function, so
-- it costs no more than a row constructor.
-- p_unique: derive an active key if no key is given. p_grouped: the task joins a group. p_ordinal: the request's position in its batch.
-- p_error_receipt: an error that the caller has already found, which rejects the request.
create or replace function pgqueue._new_request(
	p_task_name text, p_payload jsonb default null, p_queue text default null, p_priority integer default null,
	p_run_after timestamptz default null, p_delay interval default null, p_active_key text default null, p_window_key text default null,
	p_window_length interval default null, p_max_attempts integer default null, p_backoff interval default null,
	p_max_backoff interval default null, p_timeout interval default null, p_lease interval default null,
	p_resource_keys text[] default null, p_metadata jsonb default null, p_scheduled_at timestamptz default null,
	p_on_duplicate text default null, p_delay_at_most interval default null, p_group_id uuid default null,
	p_fairness_key text default null, p_sequence_key text default null, p_continue_sequence boolean default null,
	p_expires_at timestamptz default null, p_expires_after interval default null, p_window_key_only boolean default null,
	p_resource_costs jsonb default null, p_unique boolean default false, p_grouped boolean default null, p_ordinal integer default 1,
	p_error_receipt pgqueue.receipt default null)
returns pgqueue._request
language sql
immutable
parallel safe
as $$
{{- /* The values follow the order of the fields of _request, which gen/internal_types.sql describes. Later steps set the null ones. */}}
select row(p_task_name, p_payload, p_queue, p_priority, p_run_after, p_delay, p_active_key, p_window_key, p_window_length, p_max_attempts,
	p_backoff, p_max_backoff, p_timeout, p_lease, p_resource_keys, p_metadata, p_scheduled_at, p_on_duplicate, p_delay_at_most, p_group_id,
	{{- /* On the next line, the first null is awaits, and the second is resolved. The run of seven is policy, lock_key, window_hash,
	fingerprint, policy_hash, task_id and batch_time. */}}
	p_grouped, null, p_unique, p_ordinal, null, p_error_receipt, p_fairness_key, null, null, null, null, null, null, null,
	p_sequence_key, p_continue_sequence,
	{{- /* On the next line, the nulls are tick, own_spellings and requested_at. */}}
	p_expires_at, p_expires_after, p_window_key_only, null, p_resource_costs, null, null)::pgqueue._request
$$;
