create or replace function pgqueue.declare_task(
	task_name text,
	queue text default null,
	priority integer default null,
	max_attempts integer default null,
	backoff interval default null,
	max_backoff interval default null,
	timeout interval default null,
	lease interval default null,
	active_key_required boolean default null,
	active_key_selector text default null,
	window_key_required boolean default null,
	window_key_selector text default null,
	window_length interval default null,
	max_payload_bytes integer default null,
	resource_keys text[] default null,
	on_duplicate text default null,
	namespace text default null,
	keep_limits boolean default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('declare_task', declare_task.namespace);
	v_window_required boolean := coalesce(declare_task.window_key_required, false) or declare_task.window_key_selector is not null;
	v_active_selector jsonpath := pgqueue._selector('active_key_selector', declare_task.active_key_selector);
	v_window_selector jsonpath := pgqueue._selector('window_key_selector', declare_task.window_key_selector);
	v_length_error text := pgqueue._length_error('window_length', declare_task.window_length);
	v_refusal pgqueue.receipt;
	v_now timestamptz := pgqueue._now();
	v_template text;
begin
	v_refusal := pgqueue._argument_error(v_namespace, jsonb_populate_record(null::pgqueue._request, jsonb_build_object(
		'task_name', declare_task.task_name, 'queue', declare_task.queue, 'priority', declare_task.priority,
		'max_attempts', declare_task.max_attempts, 'backoff', declare_task.backoff, 'max_backoff', declare_task.max_backoff,
		'timeout', declare_task.timeout, 'lease', declare_task.lease, 'on_duplicate', declare_task.on_duplicate)));
	if v_refusal.error_code is not null then
		perform pgqueue._raise(v_refusal);
	end if;
	if declare_task.max_payload_bytes not between 1 and 268435455 then
		raise exception using errcode = '22023',
			message = format('max_payload_bytes is %s, it must be from 1 to 268435455', declare_task.max_payload_bytes);
	end if;
	foreach v_template in array coalesce(declare_task.resource_keys, '{}') loop
		if v_template !~ '^[^{}*]+$|^[^{}*]*\{.+\}$' or v_template is null then
			raise exception using errcode = '22023', message = format('resource_keys has %s, it must be a key such as api:acme, or end with a path in braces, as in tenant:{$.tenant_id}',
				coalesce(to_jsonb(v_template)::text, 'null'));
		end if;
		perform pgqueue._selector('resource_keys', substring(v_template from '\{(.+)\}$'));
	end loop;
	if v_length_error is not null or v_window_required <> (declare_task.window_length is not null) then
		perform pgqueue._raise(pgqueue._refusal('PQ007',
			'invalid_window: ' || coalesce(v_length_error, 'a declared window key needs a window_length, which is for nothing else')));
	end if;
	-- Pending tasks keep the keys that the old selector made. The new selector may make the same text from something else, and two different tasks
	-- would pass for duplicates.
	perform from pgqueue.task_type y
	where y.namespace = v_namespace and y.name = declare_task.task_name
		and v_active_selector::text <> all (array['$', y.active_selector::text])
		and exists (
			select from pgqueue.task t
			where t.namespace = v_namespace and t.name = y.name and t.status in ('READY', 'RUNNING') and t.active_key is not null);
	if found then
		raise exception using errcode = 'PQ009',
			message = format('pending tasks %s have keys of another active_key_selector, with which the new ones could be mistaken for each other',
				to_jsonb(declare_task.task_name)),
			hint = 'Wait until these tasks have ended, or declare the new selector for another task name.';
	end if;
	insert into pgqueue.task_type as y (namespace, name, queue, priority, max_attempts, backoff, max_backoff, timeout, lease, max_payload_bytes,
		active_required, active_selector, window_required, window_selector, window_length, resource_keys, on_duplicate, declared_at)
	values (v_namespace, declare_task.task_name, declare_task.queue, declare_task.priority, declare_task.max_attempts,
		declare_task.backoff, declare_task.max_backoff, declare_task.timeout, declare_task.lease, declare_task.max_payload_bytes,
		coalesce(declare_task.active_key_required, false) or v_active_selector is not null, v_active_selector,
		v_window_required, v_window_selector, declare_task.window_length, declare_task.resource_keys, declare_task.on_duplicate, v_now)
	on conflict on constraint task_type_pkey do update
	set queue = excluded.queue, priority = excluded.priority, max_attempts = excluded.max_attempts,
		backoff = excluded.backoff, max_backoff = excluded.max_backoff, timeout = excluded.timeout, lease = excluded.lease,
		max_payload_bytes = coalesce(excluded.max_payload_bytes, case when declare_task.keep_limits then y.max_payload_bytes end),
		resource_keys = coalesce(excluded.resource_keys, case when declare_task.keep_limits then y.resource_keys end),
		active_required = excluded.active_required, active_selector = excluded.active_selector,
		window_required = excluded.window_required, window_selector = excluded.window_selector,
		window_length = excluded.window_length, on_duplicate = excluded.on_duplicate,
		declared_at = excluded.declared_at;
end
$$;
comment on function pgqueue.declare_task is
'Declares a task type, or replaces its declaration. From then on every enqueue of the type, from any language and through any function, uses these defaults and must carry these keys. Tasks already enqueued are not touched.
queue, priority, max_attempts, backoff, max_backoff, timeout, lease: defaults of the type, as in enqueue.
active_key_required: the caller must give active_key (PQ004 otherwise). active_key_selector: an SQL/JSON path over the payload that gives the key; ''$'' makes the whole payload the key, as unique_key does. A string is the key itself, a number or boolean its JSON text, an object or array the SHA-256 of its canonical JSON. Nothing or null: PQ004; an error, or more than one value: PQ005.
window_key_required, window_key_selector: the same for the window key, with window_length. max_payload_bytes: size of the payload''s JSON text; default 1 MiB.
resource_keys: keys that every task of the type has besides those of its enqueue, see declare_scope. ''api:acme'' is a key as it stands. In ''tenant:{$.tenant_id}'' the braces hold an SQL/JSON path over the payload; each string, number or boolean that it finds makes a key, and nothing else may be found (PQ005). on_duplicate: REUSE or LATEST for enqueues that do not pass their own, see enqueue. namespace: default ''default''.
keep_limits: true keeps the stored resource_keys and max_payload_bytes if this call omits them; default false.
Errors: 22023 and 22004 bad argument or selector, PQ007 bad window, PQ009 when active_key_selector changes while pending tasks have keys made by the old one.';
