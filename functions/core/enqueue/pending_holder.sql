create or replace function pgqueue.pending_holder(
	task_name text,
	active_key text,
	namespace text default null)
returns setof pgqueue.receipt
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('pending_holder', pending_holder.namespace);
	v_now constant timestamptz := pgqueue._now();
	v_key record;
	v_id uuid;
begin
	v_key := pgqueue._find_key(v_namespace, pending_holder.task_name, 'active_key', pending_holder.active_key, v_now);
	-- The error keeps a statement from changing the wrong task. A read-only transaction cannot, and fresh reads (I4) use one to look up
	-- a key in its stored spelling.
	if (v_key.ambiguity).error_code is not null then
		if not current_setting('transaction_read_only')::boolean then
			perform pgqueue._raise(v_key.ambiguity);
		end if;
		raise warning using message = (v_key.ambiguity).error_message;
		v_key.hashes := array[pgqueue._lock_key(v_key.key_name, pending_holder.active_key)];
	end if;
	v_id := pgqueue._key_holder(v_namespace, v_key.hashes[1], v_now);
	if v_id is not null then
		return query
		select (row(1, t.id, {{ template "reuse of holder" "t" }})::pgqueue.receipt).*
		from pgqueue.task_live t where t.namespace = v_namespace and t.id = v_id;
	end if;
end
$$;
comment on function pgqueue.pending_holder is
'Returns the pending (READY or RUNNING) task that holds an active key, as the receipt a duplicate would get, or no row if the key is free. A task that has expired or was cancelled holds no key, even if it is still running. It takes no row lock, so the result can be stale. To deduplicate, use enqueue_unique.
active_key: an explicit key, or one derived by unique_key. namespace: default ''default''.
Errors: PQ009 the key could name two tasks (see declare_task). A read-only transaction gets a warning instead, and the task whose key is stored in exactly this spelling.';
