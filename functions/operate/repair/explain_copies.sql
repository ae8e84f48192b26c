create or replace function pgqueue.explain_copies(
	task_ids uuid[],
	namespace text default null,
	resolve boolean default null,
	payload jsonb default null,
	patch jsonb default null,
	options jsonb default null,
	merge_patch jsonb default null)
returns setof pgqueue.copy_explanation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('explain_copies', explain_copies.namespace);
	v_now timestamptz := pgqueue._now();
begin
	perform pgqueue._check_repair_ids(explain_copies.task_ids);
	if explain_copies.resolve then
		return query
		select e.task_id, e.waits_for_group, e.past_expiry, e.replaceable, e.joins_groups, e.failure_type, e.state, e.earlier_copy_id,
			r.refusal, r.sequence_key, r.key_hashes, r.holder_ids, r.newer_id, r.continued_by
		from pgqueue._explain_copies(v_namespace, explain_copies.task_ids, v_now) with ordinality e
		join pgqueue._explain_copy_requests(v_namespace, explain_copies.task_ids, explain_copies.payload, explain_copies.patch,
			explain_copies.merge_patch, explain_copies.options, v_now) r on r.task_id = e.task_id
		order by e.ordinality;
	elsif num_nonnulls(explain_copies.payload, explain_copies.patch, explain_copies.merge_patch, explain_copies.options) > 0 then
		raise exception using errcode = '22023', message = 'payload, patch and options need resolve';
	else
		return query select e.* from pgqueue._explain_copies(v_namespace, explain_copies.task_ids, v_now) e;
	end if;
end
$$;
comment on function pgqueue.explain_copies is
'Tells for each task what copy_task or export_tasks would leave behind, and what replacing it by a copy would cause. The rows are in input order, and unknown IDs are skipped.
resolve: if true, also check each copy, and work out its keys and who holds or has held them, which is slower; default false. payload, patch, merge_patch, options: the copy''s, as in copy_task.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument.';
