create or replace function pgqueue.explain_duplicates(
	task_ids uuid[],
	namespace text default null)
returns setof pgqueue.duplicate_explanation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('explain_duplicates', explain_duplicates.namespace);
	v_ids constant uuid[] := pgqueue._check_repair_ids(explain_duplicates.task_ids);
begin
	return query select d.* from pgqueue._explain_duplicates(v_namespace, v_ids, pgqueue._now()) d;
end
$$;
comment on function pgqueue.explain_duplicates is
'Returns those of the tasks that are FAILED, LOST or DISCARDED and have an active key, and tells which a retry would make duplicates: those whose key a pending task holds, and all but the newest of each key. See list_retryable for leaving them out.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument.';
