create or replace function pgqueue.queue_activity(
	since timestamptz default null,
	step interval default null,
	queue text default null,
	task_name text default null,
	namespace text default null)
returns setof pgqueue.activity
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('queue_activity', queue_activity.namespace);
	v_step interval := coalesce(queue_activity.step, interval '1 minute');
	v_now timestamptz := pgqueue._now();
	v_since timestamptz := coalesce(queue_activity.since, v_now - interval '1 hour');
begin
	if coalesce(pgqueue._milliseconds(v_step) < 1000, true) then
		raise exception using errcode = '22023',
			message = format('step is %s, it must be at least a second, in whole milliseconds, without months and years', v_step);
	end if;
	return query
	with ended as (
		select t.queue, t.name, date_bin(v_step, t.finished_at, 'epoch') as at,
			count(*) filter (where t.status = 'SUCCESSFUL') as successful,
			count(*) filter (where t.status <> 'SUCCESSFUL') as unsuccessful,
			percentile_disc(array[0.5, 0.95, 0.99]) within group (order by greatest(t.started_at - t.run_after, '0')) as waited,
			percentile_disc(array[0.5, 0.95, 0.99]) within group (order by t.finished_at - t.started_at) as ran
		from pgqueue.task t
		where t.namespace = v_namespace and t.finished_at >= v_since
			and (queue_activity.queue is null or t.queue = queue_activity.queue) and (queue_activity.task_name is null or t.name = queue_activity.task_name)
		group by grouping sets ((1, 3), (1), (2), (3), ())
	), begun as (
		select t.queue, t.name, date_bin(v_step, t.created_at, 'epoch') as at, count(*) as created
		from pgqueue.task t
		where t.namespace = v_namespace and t.id >= pgqueue._first_id(v_since)
			and (queue_activity.queue is null or t.queue = queue_activity.queue) and (queue_activity.task_name is null or t.name = queue_activity.task_name)
		group by grouping sets ((1, 3), (1), (2), (3), ())
	)
	select coalesce(e.queue, b.queue)::text, coalesce(e.name, b.name)::text, coalesce(e.at, b.at), coalesce(b.created, 0), coalesce(e.successful, 0),
		coalesce(e.unsuccessful, 0), e.waited[1], e.waited[2], e.waited[3], e.ran[1], e.ran[2], e.ran[3]
	from ended e
	full join begun b on coalesce(b.queue, '') = coalesce(e.queue, '') and coalesce(b.name, '') = coalesce(e.name, '')
		and coalesce(b.at, 'infinity') = coalesce(e.at, 'infinity')
	order by 1, 2, 3;
end
$$;
comment on function pgqueue.queue_activity is
'Returns recent throughput and latency: per queue and overall, both by time bucket and in total, and per task type in total. Empty buckets are omitted, and pruned tasks are not counted. Scans every task in the namespace.
since: default one hour ago. step: bucket width, at least one second; default one minute. Buckets start at multiples of it. queue, task_name: filters; default all. namespace: default ''default''. Errors: 22023 bad argument.';
