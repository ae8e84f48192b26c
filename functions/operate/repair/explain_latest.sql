{{- /* A running task that was cancelled neither keeps a copy from running nor is expected to succeed. */ -}}
{{- $status := `case when o.status = 'RUNNING' and o.cancel_requested_at is not null then 'DISCARDED' else o.status end` -}}
create or replace function pgqueue.explain_latest(
	task_ids uuid[],
	namespace text default null)
returns setof pgqueue.latest_task
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('explain_latest', explain_latest.namespace);
	v_ids constant uuid[] := pgqueue._check_repair_ids(explain_latest.task_ids);
	v_tasks pgqueue.latest_task[];
	v_keys uuid[];
	v_others pgqueue.latest_task[];
begin
	select array_agg(row(t.id, t.status, t.lock_key, t.payload_time, null, null)::pgqueue.latest_task), array_agg(distinct t.lock_key)
	into v_tasks, v_keys
	from unnest(v_ids) i (id)
	cross join lateral (
		select o.id, o.name, o.status, o.lock_key, o.requested_at, {{ template "payload time" "o" }} as payload_time
		from pgqueue.task o
		where o.namespace = v_namespace and o.id = i.id
		limit 1
	) t
	where t.lock_key is not null and (t.requested_at is not null
		or (select y.on_duplicate from pgqueue.task_type y where y.namespace = v_namespace and y.name = t.name limit 1) = 'LATEST');
	if v_tasks is null then
		return;
	end if;
	select array_agg(row(n.id, n.status, k.key, n.payload_time, null, null)::pgqueue.latest_task) into v_others
	from unnest(v_keys) k (key)
	cross join lateral (
		select c.id, c.status, c.payload_time
		from (
			select t.id, t.status, t.payload_time
			from (
				select o.task_id || o.beside as ids from pgqueue.unique_lock o where o.namespace = v_namespace and o.key = k.key limit 1
			) l
			cross join lateral unnest(l.ids) b (id)
			cross join lateral (
				select o.id, {{ $status }} as status, {{ template "payload time" "o" }} as payload_time
				from pgqueue.task_live o
				where o.namespace = v_namespace and o.id = b.id
				limit 1
			) t
			union all
			-- A key's entries are in the order of the table, so a backward scan usually starts with the newest.
			(select o.id, o.status, {{ template "payload time" "o" }}
			from pgqueue.task_history o
			where o.namespace = v_namespace and o.lock_key between k.key and k.key
			order by o.lock_key desc
			limit 20)
		) c
		where c.status <> 'DISCARDED'
		order by c.payload_time desc, c.id
		limit 1
	) n;
	-- No index finds a finished task by its key until it is archived.
	select v_others || array_agg(row(t.id, t.status, t.lock_key, t.payload_time, null, null)::pgqueue.latest_task) into v_others
	from (
		select o.id, {{ $status }} as status, o.lock_key, {{ template "payload time" "o" }} as payload_time
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.lease_id is not null
		order by o.lease_id desc
		limit 5000
	) t
	where t.lock_key is not null;
	return query
	select t.task_id, t.status, t.key_hash, t.requested_at, case when t.newest_at > t.requested_at then t.newest_id end,
		case when t.newest_at > t.requested_at then t.newest_status end
	from (
		select a.task_id, a.status, a.key_hash, a.requested_at, a.ordinality, first_value(a.task_id) over newest as newest_id,
			first_value(a.status) over newest as newest_status,
			first_value(case when a.status <> 'DISCARDED' then a.requested_at end) over newest as newest_at
		from unnest(v_tasks || v_others) with ordinality a
		window newest as (partition by a.key_hash order by a.status = 'DISCARDED', a.requested_at desc, a.task_id)
	) t
	where t.ordinality <= cardinality(v_tasks)
	order by t.requested_at, t.task_id;
end
$$;
comment on function pgqueue.explain_latest is
'Returns those of the tasks whose request or type is LATEST, oldest payload first, and tells whether a newer task has had the same active key. Retrying or copying such a task would run an outdated payload.
It searches the pending tasks, the 20 last archived ones of each key, and up to 5000 that await archiving. A pruned task is not found, and a cancelled one does not count.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument.';
