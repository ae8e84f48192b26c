create or replace function pgqueue.unique_key(
	task_name text,
	payload jsonb default null,
	queue text default null,
	namespace text default null)
returns text
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('unique_key', unique_key.namespace);
	v_queue text;
	v_max_bytes integer;
	v_error text;
begin
	select t.queue, t.max_payload_bytes into v_queue, v_max_bytes
	from pgqueue.task_type t where t.namespace = v_namespace and t.name = unique_key.task_name;
	v_error := pgqueue._size_error('payload', unique_key.payload, coalesce(v_max_bytes, 1048576));
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	return pgqueue._derived_key(v_namespace, pgqueue._key_name(v_namespace, unique_key.task_name), coalesce(unique_key.queue, v_queue),
		unique_key.payload);
end
$$;
comment on function pgqueue.unique_key is
'Returns the active key that enqueue_unique derives when no key is passed: the SHA-256, as 64 hex digits, of the canonical JSON [namespace, task name, queue, payload] in UTF-8. Passing it as active_key has the same effect.
Canonical JSON is the text form of jsonb. Object keys are unique (the last wins) and sorted by length, then bytewise. One space follows each comma and colon. Numbers keep their digits, so 1 and 1.0 differ, and exponents are expanded.
queue: default the declared type''s queue, or ''default''. payload: default JSON null. namespace: default ''default''. Errors: 22023 the payload is too large or nested too deeply.';
