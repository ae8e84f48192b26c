create or replace function pgqueue.snooze_many(
	task_ids uuid[],
	lease_numbers integer[],
	delays interval[],
	namespace text default null,
	wait boolean default null)
returns setof uuid
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('snooze_many', snooze_many.namespace);
	v_now timestamptz := pgqueue._now();
	v_error text;
	v_done uuid[];
	v_statuses pgqueue.task_status[];
	v_run_afters timestamptz[];
	v_suspended uuid[];
	v_end record;
	v_lock_timeout text;
begin
	perform pgqueue._check_id_count('task_ids', snooze_many.task_ids, {{ template "max held tasks" }});
	select format('task %s, lease_number %s: delay is %s; all must be given, and the delay not negative',
		coalesce(u.id::text, 'null'), coalesce(u.number::text, 'null'), coalesce(u.delay::text, 'null'))
	into v_error
	from unnest(snooze_many.task_ids, snooze_many.lease_numbers, snooze_many.delays) u (id, number, delay)
	where num_nulls(u.id, u.number, u.delay) > 0 or u.delay < interval '0'
	limit 1;
	if found then
		raise exception using errcode = '22023', message = v_error;
	end if;
	if not snooze_many.wait then
		v_lock_timeout := pgqueue._swap_lock_timeout('100ms');
	end if;
	perform pgqueue._lock_tasks(v_namespace, snooze_many.task_ids, snooze_many.lease_numbers);
	select array_agg(i.id), array_agg('READY'::pgqueue.task_status),
		array_agg(pgqueue._add_delay(v_now, least(i.delay, interval '3650 days'))), array_agg(i.id) filter (where t.suspended_in = i.number)
	into v_done, v_statuses, v_run_afters, v_suspended
	from unnest(snooze_many.task_ids, snooze_many.lease_numbers, snooze_many.delays) i (id, number, delay)
	cross join lateral (
		select o.suspended_in
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.id = i.id and o.lease_number = i.number and o.status = 'RUNNING'
		limit 1
	) t;
	v_end := pgqueue._end_tasks(v_namespace, v_done, v_statuses, v_now, v_run_afters, p_refund => true);
	perform pgqueue._notify(v_namespace, q) from pgqueue._on_ended(v_namespace, v_end.ended) q;
	if v_suspended is not null then
		perform pgqueue._notify(v_namespace, q) from unnest(v_suspended) s (id), pgqueue._resume(v_namespace, s.id, v_now) q;
	end if;
	if v_lock_timeout is not null then
		v_lock_timeout := pgqueue._swap_lock_timeout(v_lock_timeout);
	end if;
	return query select unnest(snooze_many.task_ids) except select unnest(v_done) order by 1;
end
$$;
comment on function pgqueue.snooze_many is
'Like snooze, for many tasks in one statement. Returns the IDs of tasks left unchanged because their lease was lost. wait: as in complete_many.
Errors: 22023 bad delay or the arrays differ in length, 55P03 a task is locked and wait is false.';
