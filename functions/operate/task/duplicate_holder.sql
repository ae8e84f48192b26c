create or replace function pgqueue.duplicate_holder(
	task_id uuid,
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
	v_namespace text := pgqueue._authorized('duplicate_holder', duplicate_holder.namespace);
begin
	return query
	select d.holder_id from pgqueue._newer_requests(v_namespace, array[duplicate_holder.task_id], null, pgqueue._now(), true) d
	where d.holder_id is not null;
end
$$;
comment on function pgqueue.duplicate_holder is
'Returns the holder_id that explain_duplicates has for a task, or no row. It does not search finished tasks, so it is cheap enough to call before each retry.
namespace: default ''default''.';
