create or replace function pgqueue.list_errors(
	since timestamptz default null,
	task_name text default null,
	queue text default null,
	namespace text default null)
returns setof pgqueue.error_group
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_hashjoin = off
set enable_mergejoin = off
as $$
declare
	v_namespace text := pgqueue._authorized('list_errors', list_errors.namespace);
begin
	return query
	select f.error, count(*), min(f.finished_at), max(f.finished_at), array_agg(distinct f.name::text), array_agg(distinct f.queue::text),
		(array_agg(f.id order by f.finished_at desc))[1]
	from (
		select t.id, t.name, t.queue, t.finished_at, pgqueue._error_kind(a.error) as error
		from (
			select distinct n.task_id from pgqueue.attempt n where n.namespace = v_namespace order by n.task_id desc limit 10000
		) i
		cross join lateral (
			select o.id, o.name, o.queue, o.finished_at from pgqueue.task o where o.namespace = v_namespace and o.id = i.task_id and o.status in ('FAILED', 'LOST') limit 1
		) t
		cross join lateral (
			select n.error from pgqueue.attempt n where n.namespace = v_namespace and n.task_id = i.task_id order by n.lease_number desc limit 1
		) a
		where t.finished_at >= coalesce(list_errors.since, '-infinity')
			and (list_errors.task_name is null or t.name = list_errors.task_name) and (list_errors.queue is null or t.queue = list_errors.queue)
	) f
	group by f.error
	order by count(*) desc, max(f.finished_at) desc;
end
$$;
comment on function pgqueue.list_errors is
'Groups FAILED and LOST tasks by error, most frequent first, ignoring differences in numbers and IDs. Covers the newest 10,000 tasks that have had a failure. Pass an error to find_tasks to get its tasks.
since: only tasks that finished at or after this time; default all. task_name, queue: exact matches; default any. namespace: default ''default''.';
