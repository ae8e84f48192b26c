create or replace function pgqueue.guard_many(
	task_ids uuid[],
	lease_numbers integer[],
	namespace text default null)
returns uuid[]
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('guard_many', guard_many.namespace);
	v_held uuid[];
begin
	perform pgqueue._check_held_tasks(guard_many.task_ids, guard_many.lease_numbers);
	select array_agg(u.id) into v_held
	from (select i.id, i.number from unnest(guard_many.task_ids, guard_many.lease_numbers) i (id, number) order by i.id) u
	cross join lateral (
		select from pgqueue.task_live t
		where t.namespace = v_namespace and t.id = u.id and t.lease_number = u.number and t.status = 'RUNNING'
		limit 1
		for share
	) t;
	return array(select unnest(guard_many.task_ids) except select unnest(v_held) order by 1);
end
$$;
comment on function pgqueue.guard_many is
'Like guard, for many tasks in one statement, except that it raises no error for a lost task. Returns the IDs of the tasks that are no longer running under their lease number: unless that array is empty, roll back, or write nothing for them.
task_ids, lease_numbers: from claim. namespace: default ''default''.
Errors: 22023 the arrays differ in length.';
