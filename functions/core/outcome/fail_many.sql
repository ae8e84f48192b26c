create or replace function pgqueue.fail_many(
	task_ids uuid[],
	lease_numbers integer[],
	errors text[],
	error_types text[] default null,
	error_traces text[] default null,
	retry_after interval[] default null,
	discard boolean[] default null,
	namespace text default null,
	wait boolean default null,
	logs jsonb[] default null)
returns setof pgqueue.failure
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('fail_many', fail_many.namespace);
	v_now timestamptz := pgqueue._now();
	v_count integer := cardinality(fail_many.task_ids);
	v_statuses pgqueue.task_status[];
	v_run_afters timestamptz[];
	v_attempts pgqueue.attempt[];
	v_lost record;
	v_end record;
	v_lock_timeout text;
begin
	if v_count <> cardinality(fail_many.lease_numbers) or v_count <> cardinality(fail_many.errors)
		or v_count <> cardinality(fail_many.error_types) or v_count <> cardinality(fail_many.error_traces)
		or v_count <> cardinality(fail_many.retry_after) or v_count <> cardinality(fail_many.discard)
		or v_count > {{ template "max held tasks" }} then
		perform pgqueue._check_id_count('task_ids', fail_many.task_ids, {{ template "max held tasks" }});
		raise exception using errcode = '22023', message = format(
			'the arrays must have one length: task_ids has %s elements, lease_numbers %s, errors %s, error_types %s, error_traces %s, '
			'retry_after %s, discard %s',
			v_count, cardinality(fail_many.lease_numbers), cardinality(fail_many.errors), cardinality(fail_many.error_types),
			cardinality(fail_many.error_traces), cardinality(fail_many.retry_after), cardinality(fail_many.discard));
	elsif exists (select from unnest(fail_many.retry_after) r (delay) where r.delay < interval '0') then
		raise exception using errcode = '22023', message = format('retry_after is %s, it must not be negative',
			(select min(r.delay) from unnest(fail_many.retry_after) r (delay)));
	end if;
	if not fail_many.wait then
		v_lock_timeout := pgqueue._swap_lock_timeout('100ms');
	end if;
	perform pgqueue._lock_tasks(v_namespace, fail_many.task_ids, fail_many.lease_numbers);
	for v_lost in
		select i.id, i.number
		from unnest(fail_many.task_ids, fail_many.lease_numbers) i (id, number)
		cross join lateral (select o.status, o.lease_number from pgqueue.task o where o.namespace = v_namespace and o.id = i.id limit 1) t
		where t.status = 'LOST' and t.lease_number = i.number
		order by i.id
	loop
		perform pgqueue._reopen(v_namespace, v_lost.id, '{LOST}', v_lost.number);
	end loop;
	select array_agg(e.status order by i.ordinal), array_agg(case when e.status <> 'DISCARDED' then
			pgqueue._add_delay(v_now, least(coalesce(i.retry_after, pgqueue._backoff(t.policy, t.failures)), interval '3650 days')) end
				order by i.ordinal),
		array_agg(row(v_namespace, i.id, i.number, t.attempt, case when e.status = 'DISCARDED' then 'DISCARDED' else 'FAILED' end,
			coalesce(l.worker, t.worker), t.started_at, v_now,
			left(i.error, 65536), left(nullif(i.type, ''), 200), left(nullif(i.trace, ''), 65536))::pgqueue.attempt)
				filter (where t.id is not null)
	into v_statuses, v_run_afters, v_attempts
	from unnest(fail_many.task_ids, fail_many.lease_numbers, fail_many.errors, fail_many.error_types, fail_many.error_traces,
		fail_many.retry_after, fail_many.discard) with ordinality i (id, number, error, type, trace, retry_after, discard, ordinal)
	left join lateral (
		select o.id, o.status, o.attempt, o.max_attempts, o.policy, o.started_at, o.cancel_requested_at, o.lease_id, o.worker,
			o.attempt + coalesce(o.earlier_failures, 0) as failures
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.id = i.id and o.lease_number = i.number and o.status in ('RUNNING', 'LOST')
		limit 1
	) t on true
	left join lateral (select o.worker from pgqueue.lease o where o.namespace = v_namespace and o.id = t.lease_id limit 1) l on true
	cross join lateral (
		select case
			when t.id is null then null
			when t.status = 'LOST' then 'FAILED'
			when i.discard is true or t.cancel_requested_at is not null then 'DISCARDED'
			when t.attempt < t.max_attempts then 'READY'
			else 'FAILED'
		end::pgqueue.task_status as status
	) e;
	insert into pgqueue.attempt
	select a.* from unnest(v_attempts) a
	-- An attempt that was recorded as LOST already has a row, which the worker's late report replaces.
	on conflict on constraint attempt_pkey do update
	set outcome = excluded.outcome, finished_at = excluded.finished_at, error = excluded.error, error_type = excluded.error_type,
		error_trace = excluded.error_trace;
	if fail_many.logs is not null then
		perform pgqueue._on_attempted(v_namespace, fail_many.task_ids, fail_many.lease_numbers, v_statuses, fail_many.logs);
	end if;
	v_end := pgqueue._end_tasks(v_namespace, fail_many.task_ids, v_statuses, v_now, v_run_afters);
	perform pgqueue._notify(v_namespace, q) from pgqueue._on_ended(v_namespace, v_end.ended) q;
	if v_lock_timeout is not null then
		v_lock_timeout := pgqueue._swap_lock_timeout(v_lock_timeout);
	end if;
	return query
	select f.id, case when f.status is null then 'LEASE_LOST' else 'OK' end::pgqueue.write_result, f.status,
		case when f.status = 'READY' then f.run_after end
	from unnest(fail_many.task_ids, v_end.statuses, v_run_afters) f (id, status, run_after);
end
$$;
comment on function pgqueue.fail_many is
'Like fail, for many tasks in one statement. The arrays must have the same length and list each task once. An empty error_type or error_trace counts as none. Returns one row per task, in input order. wait: as in complete_many.
Null elements: retry_after.
Errors: 22023 the arrays differ in length, a retry_after is negative or a log is too large, 55P03 a task is locked and wait is false.';
