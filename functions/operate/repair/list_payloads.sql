create or replace function pgqueue.list_payloads(
	task_ids uuid[],
	hashes_only boolean default null,
	namespace text default null)
returns setof pgqueue.task_payload
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_payloads', list_payloads.namespace);
begin
	perform pgqueue._check_id_count('task_ids', list_payloads.task_ids, 10000);
	return query
	select i.id, case when list_payloads.hashes_only is not true then t.payload end, pgqueue._sha256(t.payload)
	from unnest(list_payloads.task_ids) with ordinality i (id, ordinal)
	cross join lateral (select o.payload from pgqueue.task o where o.namespace = v_namespace and o.id = i.id limit 1) t
	order by i.ordinal;
end
$$;
comment on function pgqueue.list_payloads is
'Returns the payload of each task with its hash, in input order, skipping unknown IDs. Pass the hash to edit_task or copy_task as old_payload_hash, so that they refuse a payload that has changed since.
task_ids: up to 10000 IDs. hashes_only: if true, leave out the payloads; default false. namespace: default ''default''. Errors: 22023 bad argument.';
