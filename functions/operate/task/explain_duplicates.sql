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
'Tells which of the tasks a bulk retry skips, and why: those that are not the newest request of their active key or whose work a copy has taken over, their keyless children, and the members whose retry would revive any of those. Guarantee Q56 has the details. It omits the other tasks, unless they are FAILED, LOST or DISCARDED and have an active key or such a parent. See list_retryable for retrying the rest, and list_duplicates for discarding duplicates.
It reads the history of each key, and all tasks that are running or await archiving, so pass many tasks in one call.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument.';
