create or replace function pgqueue.list_settled(
	task_ids uuid[],
	namespace text default null)
returns setof pgqueue.settled_task
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_settled', list_settled.namespace);
begin
	perform pgqueue._check_id_count('task_ids', list_settled.task_ids, {{ template "max held tasks" }});
	return query
	select i.id, t.status, t.result, coalesce(t.reason, a.error), case when t.reason is null then a.error_type end
	from unnest(list_settled.task_ids) i (id)
	left join lateral (
		select o.status, o.result, {{ template "discard reason" "o" }} as reason
		from pgqueue.task o
		where o.namespace = v_namespace and o.id = i.id
		limit 1
	) t on true
	left join lateral (
		select n.error, n.error_type
		from pgqueue.attempt n
		where n.namespace = v_namespace and n.task_id = i.id and t.status <> 'SUCCESSFUL'
		order by n.lease_number desc
		limit 1
	) a on true
	where (t.status in ('READY', 'RUNNING')) is not true;
end
$$;
comment on function pgqueue.list_settled is
'Returns the outcomes of the given tasks that have finished. Pending tasks are omitted, so poll again for those. An unknown or pruned task is returned with a null status. namespace: default ''default''.';
