-- Returns whether another transaction that is still open may have made a task of p_queues claimable (see _writer_lock).
create or replace function pgqueue._has_open_writers(p_namespace text, p_queues text[])
returns boolean
language plpgsql
volatile
as $$
declare
	v_open boolean;
begin
	-- The query names a table only so that Citus runs it on the namespace's node, which has the locks. No queue has an empty name.
	select bool_or(case when pg_try_advisory_lock({{ template "writer locks" }}, k.key)
		then not pg_advisory_unlock({{ template "writer locks" }}, k.key) else true end)
	into v_open
	from (
		select pgqueue._writer_lock(p_namespace, hashtext(n)) from unnest(p_queues) n
		union
		select pgqueue._writer_lock(p_namespace, n) from generate_series(0, 7) n where '*' = any (p_queues)
	) k (key)
	where not exists (select from pgqueue.queue q where q.namespace = p_namespace and q.name = '');
	return v_open;
end
$$;
