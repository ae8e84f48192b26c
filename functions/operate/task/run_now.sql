create or replace function pgqueue.run_now(
	task_ids uuid[],
	spread interval default null,
	delay interval default null,
	namespace text default null,
	tasks_before integer default null,
	total_tasks integer default null)
returns setof pgqueue.run_now_result
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('run_now', run_now.namespace);
	v_now timestamptz := pgqueue._now();
	v_spread interval := coalesce(run_now.spread, interval '0');
	v_delay interval := coalesce(run_now.delay, interval '0');
	v_ids constant uuid[] := pgqueue._check_repair_ids(run_now.task_ids);
	v_before constant bigint := coalesce(run_now.tasks_before, 0::bigint);
	v_total constant bigint := coalesce(run_now.total_tasks, v_before + cardinality(v_ids));
	v_error text := case
		when v_spread not between interval '0' and interval '30 days' then format('spread is %s, it must be from 0 to 30 days', v_spread)
		when v_delay not between interval '0' and interval '30 days' then format('delay is %s, it must be from 0 to 30 days', v_delay)
		when v_before < 0 then format('tasks_before is %s, it must not be negative', v_before)
		when v_total < v_before + cardinality(v_ids) then
			format('total_tasks is %s, it must be at least %s', v_total, v_before + cardinality(v_ids))
	end;
	v_paused jsonb := jsonb_build_object(); -- caches whether each queue is paused
	v_queues text[] := array[]::text[];
	v_queue text;
	v_changed uuid[] := array[]::uuid[];
	v_locked uuid[]; -- v_ids, with null for each task that is skipped
	v_id uuid;
	v_due timestamptz;
	v_expires_at timestamptz;
	v_suspended boolean;
	v_in_line boolean;
	v_signal text;
	v_result pgqueue.run_now_result;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select array_agg(l.id order by i.id) into v_locked
	from unnest(v_ids) i (id)
	left join lateral (
		select o.id from pgqueue.task_live o
		where o.namespace = v_namespace and o.id = i.id and o.status = 'READY' and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
		limit 1
		for no key update skip locked
	) l on true;
	perform pgqueue._check_match(v_namespace, array_remove(v_locked, null));
	for v_index in 1 .. cardinality(v_ids) loop
		v_id := v_ids[v_index];
		v_due := pgqueue._add_delay(v_now, v_delay + v_spread * ((v_before + v_index - 1)::float8 / v_total));
		if v_locked[v_index] is not null then
			select t.status, t.run_after, pgqueue._blocked_by(t.claimable, t.waits_for), t.queue,
				t.suspended_in = t.lease_number, t.expires_at, pgqueue._is_wait(t.waits_for, 'key')
			into v_result.status, v_result.run_after, v_result.waits_for, v_queue, v_suspended, v_expires_at, v_in_line
			from pgqueue.task_live t
			where t.namespace = v_namespace and t.id = v_id;
			v_signal := case when v_suspended then (
				select min(pgqueue._step_wait(w.kind, w.name)) from pgqueue._open_waits(v_namespace, v_id) w
				having bool_and(w.kind <> 'SLEEP' and not w.decided)) end;
		end if;
		if v_locked[v_index] is null then
			v_result := null;
			select t.status, t.queue into v_result.status, v_queue from pgqueue.task t where t.namespace = v_namespace and t.id = v_id;
		elsif v_signal is not null then
			v_result.waits_for := case when v_result.run_after > v_now then v_signal else v_result.waits_for end;
		elsif (v_result.run_after > v_now or v_spread + v_delay > interval '0') and not pgqueue._past_expiry(v_expires_at, v_due) then
			update pgqueue.task_live t
			set run_after = v_due, lane = pgqueue._lane(t.fairness_key, v_due = v_now), requeued_at = v_now
			where t.namespace = v_namespace and t.id = v_id;
			v_result.run_after := v_due;
			if v_suspended then
				perform pgqueue._move_deadline(v_namespace, v_id, v_due, p_only_sleeps => true);
			end if;
			if v_in_line then
				-- The new due time may be in the future, and a task that is not due must not stay in the wait list of a resource key, where
				-- it could hold up tasks that are due. So remove the wait. The next claim of the task checks the key's limits again.
				perform pgqueue._set_waits(v_namespace, v_id, null);
				v_result.waits_for := null;
			end if;
			v_queues := array_remove(v_queues, v_queue) || v_queue;
			v_changed := v_changed || v_id;
		end if;
		v_result.task_id := v_id;
		if not v_paused ? v_queue then
			perform from pgqueue.queue q where q.namespace = v_namespace and q.name = v_queue and q.paused_at is not null;
			v_paused := v_paused || jsonb_build_object(v_queue, found);
		end if;
		v_result.paused := coalesce((v_paused -> v_queue)::boolean, false);
		return next v_result;
	end loop;
	foreach v_queue in array v_queues loop
		perform pgqueue._notify(v_namespace, q) from pgqueue._queues_to_notify(v_namespace, v_queue, v_now, v_now) q;
	end loop;
	perform pgqueue._audit(v_namespace, 'run_now',
		jsonb_build_object('spread', nullif(v_spread, '0'), 'delay', nullif(v_delay, '0')), v_changed);
end
$$;
comment on function pgqueue.run_now is
'Ends the backoff, delay or sleep of READY tasks, and returns one row per task, oldest first. Only the due time changes: attempts, dependencies, resource key limits and pauses still apply, and a wait for a signal or children keeps its deadline. It skips tasks in other states, tasks that would have expired by the new time, and tasks that another transaction has locked.
task_ids: up to 10000 IDs. spread: make the tasks due evenly over this period, oldest first, to protect a recovering service; default 0. delay: when that period starts; default 0. Each can be up to 30 days. With either, a task can become due later than it was. Without them, a task that is already due keeps its position. namespace: default ''default''.
tasks_before, total_tasks: to spread several batches over one period, the number of tasks in the earlier batches, and in all of them; default only this batch.
Errors: 22023 bad argument.';
