create or replace function pgqueue.list_locked(
	task_ids uuid[],
	lease_numbers integer[],
	namespace text default null)
returns setof uuid
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_locked', list_locked.namespace);
	v_locked uuid[];
begin
	perform pgqueue._check_held_tasks(list_locked.task_ids, list_locked.lease_numbers);
	begin
		select array_agg(i.id) into v_locked
		from unnest(list_locked.task_ids, list_locked.lease_numbers) i (id, number)
		cross join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = v_namespace and t.id = i.id and t.lease_number = i.number and t.status <> 'READY'
			limit 1
		) held
		left join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = v_namespace and t.id = held.id and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			limit 1
			for no key update skip locked
		) free on true
		where free.id is null;
		raise no_data_found; -- rolls back this block, which releases the locks
	exception when no_data_found then
		return query select unnest(v_locked);
	end;
end
$$;
comment on function pgqueue.list_locked is
'Returns those of a worker''s tasks whose outcome would have to wait for another transaction. It does not wait, and keeps no lock. After a batch of outcomes has failed with 55P03, write the other outcomes and try these later.
task_ids, lease_numbers: from claim. namespace: default ''default''. Errors: 22023 the arrays differ in length.';
