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
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('pending_holder', pending_holder.namespace);
	v_key_name constant text := pgqueue._key_name(v_namespace, pending_holder.task_name);
	v_id constant uuid := pgqueue._key_holder(v_namespace, pgqueue._lock_key(v_key_name, pending_holder.active_key), pgqueue._now());
begin
	if v_id is not null then
		return query
		select (row(1, t.id, {{ template "reuse of holder" "t" }})::pgqueue.receipt).*
		from pgqueue.task_live t where t.namespace = v_namespace and t.id = v_id;
	end if;
end
$$;
comment on function pgqueue.pending_holder is
'Returns the pending (READY or RUNNING) task that holds an active key, as the receipt a duplicate would get, or no row if the key is free. It takes no row lock, so the result can be stale. To deduplicate, use enqueue_unique.
active_key: an explicit key, or one derived by unique_key. namespace: default ''default''.';
