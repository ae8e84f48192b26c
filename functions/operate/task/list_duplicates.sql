create or replace function pgqueue.list_duplicates(
	task_ids uuid[],
	namespace text default null)
returns setof uuid
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_duplicates', list_duplicates.namespace);
	v_now timestamptz := pgqueue._now();
	v_ids constant uuid[] := pgqueue._check_repair_ids(list_duplicates.task_ids);
	v_retryable uuid[];
begin
	-- A DISCARDED task that is passed on would count as a request of its key, and make an older one a duplicate.
	v_retryable := array(
		select i.id from unnest(v_ids) i (id) cross join lateral pgqueue._retry_obstacles(v_namespace, i.id, v_now) o
		where o.retryable and o.status <> 'DISCARDED');
	return query
	select d.task_id from pgqueue._explain_duplicates(v_namespace, v_retryable, v_now) d
	where d.verdict = 'DUPLICATE'
	order by d.task_id;
end
$$;
comment on function pgqueue.list_duplicates is
'Returns those of the tasks that are duplicates and safe to discard, in order of ID. They are FAILED or LOST, retry would accept them, and explain_duplicates gives them the verdict DUPLICATE. Guarantee Q56 has the details.
Payloads are not compared, so do not discard these tasks if you reuse a key for different work, such as tenant:7 for each day''s report.
It takes no locks. Discard the tasks in the same statement, but retry in a separate one: a statement does not see its own retries, and discard accepts READY tasks.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument.';
