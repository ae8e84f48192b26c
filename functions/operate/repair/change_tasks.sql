{{- /* Why the task with the table alias o is not to be changed, or null if it is. The result is the reason that change_tasks reports for a
	SKIPPED task, or 'unchanged' if the task already has the new values. v_due is the new start time, or null if none is given. */ -}}
{{- $obstacle := `case
				when o.status = 'RUNNING' then 'running'
				when o.status = 'SUCCESSFUL' or o.status <> 'READY' and v_due is not null then 'finished'
				when (o.queue = change_tasks.queue and o.priority = change_tasks.priority and o.run_after = v_due
					and o.max_attempts = change_tasks.max_attempts) is not false then 'unchanged'
				when v_due is not null and o.suspended_in = o.lease_number then 'suspended'
				when v_due is not null and pgqueue._past_expiry(o.expires_at, greatest(v_due, v_now)) then 'expiry'
				when change_tasks.max_attempts <= o.attempt and change_tasks.max_attempts <> o.max_attempts then 'attempts'
			end` -}}
{{- $lockable := print `case when ` $obstacle ` is null then pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid) end` -}}
create or replace function pgqueue.change_tasks(
	task_ids uuid[],
	queue text default null,
	priority integer default null,
	run_after timestamptz default null,
	delay interval default null,
	max_attempts integer default null,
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
	v_namespace text := pgqueue._authorized('change_tasks', change_tasks.namespace);
	v_now timestamptz := pgqueue._now();
	v_ids uuid[] := pgqueue._check_repair_ids(change_tasks.task_ids);
	v_error_receipt pgqueue.receipt := pgqueue._argument_error(v_namespace, pgqueue._new_request('change_tasks',
		p_queue => change_tasks.queue, p_priority => change_tasks.priority, p_run_after => change_tasks.run_after,
		p_delay => change_tasks.delay, p_max_attempts => change_tasks.max_attempts));
	v_arguments jsonb := jsonb_strip_nulls(jsonb_build_object('queue', change_tasks.queue, 'priority', change_tasks.priority,
		'run_after', change_tasks.run_after, 'delay', change_tasks.delay, 'max_attempts', change_tasks.max_attempts));
	v_due timestamptz;
	v_settled uuid[];
	v_id uuid;
	v_changed uuid[];
	v_rows tid[];
	v_waits text[];
	v_statuses pgqueue.task_status[];
	v_queues text[];
	v_dues timestamptz[];
begin
	if v_error_receipt.error_code is not null then
		perform pgqueue._raise(v_error_receipt);
	elsif v_arguments = '{}' then
		raise exception using errcode = '22023', message = 'nothing to change: pass queue, priority, run_after, delay or max_attempts';
	end if;
	v_due := coalesce(change_tasks.run_after, pgqueue._add_delay(v_now, change_tasks.delay));
	-- Call _reopen for the finished tasks that will be changed. If a task is archived, _reopen moves it back to task_live and subtracts it
	-- from its queue's count of archived tasks. If the statistics do not include the task's outcome yet, _reopen adds it. Both updates must
	-- apply to the task's old queue, so _reopen must run before the queue changes. If a new start time is given (v_due), no finished task
	-- is changed or reopened.
	--
	-- Moving an archived task deletes its row. That needs FOR UPDATE, which also conflicts with the lock of _pin_tasks.
	v_settled := array(
		select i.id
		from unnest(v_ids) i (id)
		left join lateral (
			select o.id from pgqueue.task_live o
			where o.namespace = v_namespace and o.id = i.id and (o.status <> 'READY') is true and {{ $lockable }}
			limit 1
			for no key update skip locked
		) t on true
		left join lateral (
			select o.id from pgqueue.task o
			where o.namespace = v_namespace and o.id = i.id and o.claimable is null and {{ $lockable }}
			limit 1
			for update skip locked
		) h on true
		where coalesce(t.id, h.id) is not null and v_due is null);
	foreach v_id in array v_settled loop
		perform pgqueue._reopen(v_namespace, v_id, '{FAILED,LOST,DISCARDED}');
	end loop;

	select array_agg(l.id), array_agg(l.row_id), array_agg(l.waits_for) into v_changed, v_rows, v_waits
	from unnest(v_ids) i (id)
	cross join lateral (
		-- If the task is waiting for a resource key, unblock it; the next claim checks the key again. There are two reasons. Only due
		-- tasks are allowed to wait for a key, and this change might postpone the task. Also, the key's wait lists (see the type
		-- _wait_list) would not cover a task whose queue, priority or start time has changed.
		select o.id, o.ctid as row_id, case when not pgqueue._is_wait(o.waits_for, 'key') then o.waits_for end as waits_for
		from pgqueue.task_live o
		where o.namespace = v_namespace and o.id = i.id and (o.status = 'READY' or o.counted) and {{ $lockable }}
		limit 1
		for no key update skip locked
	) l;
	perform pgqueue._check_match(v_namespace, v_changed);
	with changed as (
		update pgqueue.task_live t
		set queue = coalesce(change_tasks.queue, t.queue), priority = coalesce(change_tasks.priority, t.priority),
			max_attempts = coalesce(change_tasks.max_attempts, t.max_attempts), run_after = coalesce(v_due, t.run_after),
			lane = case when v_due is null then t.lane else pgqueue._lane(t.fairness_key, v_due <= v_now) end,
			waits_for = l.waits_for, claimable = pgqueue._claimable(t.status, l.waits_for), requeued_at = v_now
		from unnest(v_rows, v_waits) l (row_id, waits_for)
		where t.namespace = v_namespace and t.ctid = l.row_id
		returning t.id, t.status, t.queue, t.run_after, t.claimable
	), woken as (
		select c.queue, min(c.run_after) as due from changed c where c.claimable group by c.queue
	)
	select coalesce(array_agg(c.id order by c.id), '{}'), array_agg(c.status order by c.id),
		(select array_agg(w.queue order by w.queue) from woken w), (select array_agg(w.due order by w.queue) from woken w)
	into v_changed, v_statuses, v_queues, v_dues
	from changed c;
	perform pgqueue._notify(v_namespace, l)
	from unnest(v_queues, v_dues) q (name, due)
	cross join lateral pgqueue._queues_to_notify(v_namespace, q.name, v_now, q.due) l;
	perform pgqueue._audit(v_namespace, 'change_tasks', v_arguments, v_changed);

	v_ids := array(select unnest(v_ids) except select unnest(v_changed));
	return query
	select c.id, 'CHANGED'::pgqueue.repair_outcome, null, c.status from unnest(v_changed, v_statuses) c (id, status)
	union all
	select i.id, case when t.obstacle = 'unchanged' then 'UNCHANGED' else 'SKIPPED' end::pgqueue.repair_outcome,
		case when t.status is null then 'unknown' else nullif(coalesce(t.obstacle, 'locked'), 'unchanged') end, t.status
	from unnest(v_ids) i (id)
	left join lateral (
		select o.status, {{ $obstacle }} as obstacle from pgqueue.task o where o.namespace = v_namespace and o.id = i.id limit 1
	) t on true
	order by 1;
end
$$;
comment on function pgqueue.change_tasks is
'Changes the queue, priority, start time or attempt limit of tasks, and returns one row per task, oldest first. It changes READY tasks and, unless a start time is given, unsuccessful ones for a later retry. It skips the others instead of failing, and does not wait for locked ones.
A task keeps its ID, keys, dependencies, place in its sequence and expiry. An active key that was derived from the old queue stays as it is, and repeating the original request with its window key still returns the task.
task_ids: up to 10000 IDs, for example a page of find_tasks. queue, priority: as in enqueue. run_after, delay: the new start, as a time or from now. It skips tasks that would expire first, and those that sleep or wait for a signal or children, whose deadline only reschedule moves. max_attempts: the new limit, which must exceed the attempts used. Null keeps a value. namespace: default ''default''.
Errors: 22023 bad argument, or nothing to change.';
