create or replace function pgqueue.list_causes(
	since timestamptz default null,
	task_name text default null,
	queue text default null,
	max_causes integer default null,
	skip integer default null,
	max_tasks integer default null,
	namespace text default null)
returns setof pgqueue.error_cause
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_causes', list_causes.namespace);
	v_max_causes integer := coalesce(list_causes.max_causes, 50);
	v_max_tasks integer := coalesce(list_causes.max_tasks, 10000);
	v_skip integer := coalesce(list_causes.skip, 0);
	v_error text := case
		when v_max_causes < 1 then format('max_causes is %s, it must be positive', v_max_causes)
		when v_skip < 0 then format('skip is %s, it must not be negative', v_skip)
		when v_max_tasks not between 1 and 1000000 then format('max_tasks is %s, it must be from 1 to 1000000', v_max_tasks)
	end;
	v_tasks pgqueue._failed_task[];
	v_truncated boolean;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select f.tasks, f.truncated into v_tasks, v_truncated
	from pgqueue._failed_tasks(v_namespace, list_causes.since, list_causes.task_name, list_causes.queue, v_max_tasks) f;
	select v_tasks || r.tasks, v_truncated or r.truncated into v_tasks, v_truncated
	from pgqueue._retrying_tasks(v_namespace, list_causes.since, list_causes.task_name, list_causes.queue, v_max_tasks) r;
	return query
	select pgqueue._cause_id(g.pattern), g.pattern, coalesce(nullif(btrim(left(pgqueue._error_line(g.example), 300)), ''), g.pattern),
		g.retrying, g.tasks - g.retrying, g.first_at, g.last_at, g.names, g.queues, g.last_id, g.causes, v_truncated, g.discarded
	from (
		select pgqueue._error_pattern(a.error) as pattern, count(*) as tasks, count(*) filter (where t.status = 'READY') as retrying,
			count(*) filter (where t.status = 'DISCARDED') as discarded,
			min(t.finished_at) as first_at, max(t.finished_at) as last_at, array_agg(distinct t.name) as names,
			array_agg(distinct t.queue) as queues, (array_agg(t.id order by t.finished_at desc, t.id desc))[1] as last_id,
			(array_agg(left(a.error, 400) order by t.finished_at desc, t.id desc))[1] as example, count(*) over () as causes
		from unnest(v_tasks) t
		cross join lateral (
			select n.error from pgqueue.attempt n where n.namespace = v_namespace and n.task_id = t.id order by n.lease_number desc limit 1
		) a
		group by 1
	) g
	order by g.tasks desc, g.pattern
	limit v_max_causes offset v_skip;
end
$$;
comment on function pgqueue.list_causes is
'Groups retrying, FAILED and LOST tasks by the cause of their last error, most frequent first. A task that was superseded or expired after a failed attempt counts as failed. Errors that differ only in IDs, addresses or numbers have the same cause, but status codes such as HTTP 429 and 503 stay apart. Pass a cause to find_tasks to get its tasks.
since: only tasks that last failed at or after this time; default all. task_name, queue: exact matches; default any. max_causes, skip: the page size, default 50, and the number of causes before the page. max_tasks: read at most this many retrying tasks and this many failed ones, preferring recent ones; up to 1000000, default 10000. The search for retrying tasks also stops, and sets truncated, after it has passed twice as many others, or at least 20000. namespace: default ''default''. Errors: 22023 bad argument.';
