create or replace function pgqueue.explain_edits(
	task_ids uuid[],
	payload jsonb default null,
	patch jsonb default null,
	namespace text default null,
	merge_patch jsonb default null)
returns setof pgqueue.edit_explanation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('explain_edits', explain_edits.namespace);
	v_now constant timestamptz := pgqueue._now();
	v_error constant text := pgqueue._edit_error(v_namespace, explain_edits.payload, explain_edits.patch, explain_edits.merge_patch);
	v_names text[];
	v_types pgqueue.task_type[];
begin
	perform pgqueue._check_repair_ids(explain_edits.task_ids);
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select d.names, d.types into v_names, v_types from pgqueue._types_of_tasks(v_namespace, explain_edits.task_ids, null) d;
	return query
	select t.id, e.payload is null and (e.refusal).error_code is null, (e.refusal).error_message,
		coalesce((e.refusal).error_detail ->> 'reason', (e.refusal).error_message)
	from pgqueue._task_requests(v_namespace, explain_edits.task_ids, v_now) with ordinality t (id, request, ordinal)
	cross join lateral pgqueue._resolve_edit(v_namespace, t.id, t.request, v_types[array_position(v_names, t.request ->> 'task_name')],
		explain_edits.payload, explain_edits.patch, explain_edits.merge_patch) e
	order by t.ordinal;
end
$$;
comment on function pgqueue.explain_edits is
'Tells for each task whether edit_task would accept the new payload, whatever the task''s status. The rows are in input order, and unknown IDs are skipped.
task_ids: up to 10000 IDs. payload, patch, merge_patch: as in edit_task. namespace: default ''default''. Errors: 22023 bad argument.';
