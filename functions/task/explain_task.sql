create or replace function pgqueue.explain_task(
	task_id uuid,
	namespace text default null)
returns setof pgqueue.task_explanation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('explain_task', explain_task.namespace);
begin
	return query
	select t.id, pgqueue._waits(t.waits_for, t.also_waits_for), t.superseded_by
	from pgqueue.task t
	where t.namespace = v_namespace and t.id = explain_task.task_id;
end
$$;
comment on function pgqueue.explain_task is
'Returns everything that a task waits for, and the follower that superseded it, if any. Returns no row for an unknown task. namespace: default ''default''.';
