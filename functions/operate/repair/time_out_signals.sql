{{- $named := `(time_out_signals.name = any (w.signals)) is not false` -}}
create or replace function pgqueue.time_out_signals(
	task_ids uuid[],
	name text default null,
	namespace text default null)
returns setof pgqueue.repair_result
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('time_out_signals', time_out_signals.namespace);
	v_now timestamptz := pgqueue._now();
	v_ids uuid[] := pgqueue._check_repair_ids(time_out_signals.task_ids);
	v_error text := case when time_out_signals.name is not null then pgqueue._name_error('name', time_out_signals.name, 200) end;
	v_locked uuid[];
	v_changed uuid[];
	v_queues text[];
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	v_locked := array(
		select l.id
		from unnest(v_ids) i (id)
		cross join lateral (select from {{ template "signal waits of" "i.id" }} w where w.deadline > v_now and {{ $named }} limit 1) a
		cross join lateral (
			select o.id from pgqueue.task_live o
			where o.namespace = v_namespace and o.id = i.id and o.status = 'READY'
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			limit 1
			for no key update skip locked
		) l);
	perform pgqueue._check_match(v_namespace, v_locked);
	-- Set the deadline of each waiting step to now, but do not mark the step TIMED_OUT. The timeout is recorded when the handler next runs,
	-- as it is when a deadline passes normally. If another transaction commits the signal before then, the handler still receives it.
	with ended as (
		update pgqueue.step e
		set deadline = v_now
		where e.namespace = v_namespace and e.ctid = any (array(
			select l.row_id
			from unnest(v_locked) i (id)
			cross join lateral {{ template "signal waits of" "i.id" }} w
			cross join lateral (
				select o.ctid as row_id from pgqueue.step o where o.namespace = v_namespace and o.task_id = i.id and o.name = w.name limit 1
			) l
			where w.deadline > v_now and {{ $named }}))
		returning e.task_id
	)
	select coalesce(array_agg(distinct e.task_id), '{}') into v_changed from ended e;
	with resumed as (
		update pgqueue.task_live t
		set run_after = least(t.run_after, v_now), requeued_at = v_now
		where t.namespace = v_namespace and t.ctid = any (array(
			select l.row_id
			from unnest(v_changed) i (id)
			cross join lateral (select o.ctid as row_id from pgqueue.task_live o
				where o.namespace = v_namespace and o.id = i.id limit 1) l))
		returning t.queue
	)
	select array_agg(distinct r.queue) into v_queues from resumed r;
	perform pgqueue._notify(v_namespace, l)
	from unnest(v_queues) q (queue)
	cross join lateral pgqueue._queues_to_notify(v_namespace, q.queue, v_now, v_now) l;
	perform pgqueue._audit(v_namespace, 'time_out_signals', jsonb_build_object('name', time_out_signals.name), v_changed);

	v_ids := array(select unnest(v_ids) except select unnest(v_changed));
	return query
	select c.id, 'CHANGED'::pgqueue.repair_outcome, null, 'READY'::pgqueue.task_status from unnest(v_changed) c (id)
	union all
	select i.id, case when a.deadline <= v_now then 'UNCHANGED' else 'SKIPPED' end::pgqueue.repair_outcome,
		case when t.status is null then 'unknown' when t.status = 'RUNNING' then 'running' when t.status <> 'READY' then 'finished'
			when a.deadline is null then 'not waiting' when a.deadline > v_now then 'locked' end,
		t.status
	from unnest(v_ids) i (id)
	left join lateral (select o.status from pgqueue.task o where o.namespace = v_namespace and o.id = i.id limit 1) t on true
	cross join lateral (select max(w.deadline) as deadline from {{ template "signal waits of" "i.id" }} w where {{ $named }}) a
	order by 1;
end
$$;
comment on function pgqueue.time_out_signals is
'Ends the waits of suspended tasks for a signal as if their deadline had passed, and returns one row per task, oldest first. The tasks become due, and their handlers get the timeout. It skips tasks that do not wait for the signal, and does not wait for locked ones.
task_ids: up to 10000 IDs, for example from find_tasks with awaited_signal. name: the signal; default any. namespace: default ''default''.
Errors: 22023 bad argument.';
