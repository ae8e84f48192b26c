create or replace function pgqueue.get_task(
	task_id uuid,
	namespace text default null)
returns setof pgqueue.task_view
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('get_task', get_task.namespace);
begin
	return query
	select v.* from pgqueue.task_view v
	where v.namespace = v_namespace and v.id = get_task.task_id;
end
$$;
comment on function pgqueue.get_task is
'Returns a task by ID, or no row if it is unknown or pruned.';
