-- Processes and deletes one batch of rows from step_check, which lists the tasks that maintenance must examine. If a listed task is
-- suspended in a wait for a signal or for child tasks, the function resumes it if that wait is over. This covers a signal or child outcome
-- that arrived while the task was being suspended. If a listed task has been deleted, the function deletes its steps and signals. If it
-- has been superseded, its signals are passed on. Running and locked tasks are left for a later call.
-- A substitute skips deleted tasks, because without a task row to lock, it and the stalled session could process the same task.
-- p_isolate: see _run_batch.
create or replace function pgqueue._sweep_steps(p_sweep pgqueue._sweep, p_time_limit interval, p_isolate boolean default false)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s pgqueue._sweep := p_sweep;
	v_namespace constant text := s.namespace;
	v_now constant timestamptz := s.now;
	v_skipped constant bigint := pgqueue._failure_offset(v_namespace, 'step checks');
	v_substitute constant boolean := s.substitute;
	v_checks tid[];
	v_full boolean;
	v_ready uuid[];
	v_deleted uuid[];
	v_batch record;
	v_cleanup record;
	v_failed uuid[];
	v_left uuid[];
begin
	select array_agg(k.row_id), array_agg(distinct k.task_id) filter (where k.status = 'READY' or k.superseded_by is not null),
		array_agg(distinct k.task_id) filter (where k.status is null), count(*) = 500
	into v_checks, v_ready, v_deleted, v_full
	from (
		select c.ctid as row_id, c.task_id, t.status, t.superseded_by
		from pgqueue.step_check c
		left join lateral (
			select o.status, o.superseded_by
			from pgqueue.task o
			where o.namespace = v_namespace and o.id = c.task_id and o.status <> 'RUNNING'
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			limit 1
			for no key update skip locked
		) t on true
		where c.namespace = v_namespace
			and (t.status is not null
				or not v_substitute and (select true from pgqueue.task o
					where o.namespace = v_namespace and o.id = c.task_id limit 1) is null)
		offset v_skipped
		limit 500
	) k;
	if v_checks is null and v_skipped = 0 then
		return s;
	end if;
	v_batch := pgqueue._run_slices(v_namespace, 'resume', v_ready::text[], v_now, p_time_limit, p_isolate => p_isolate);
	if v_batch.woken is not null then -- the batch had a READY task
		s.woken := s.woken || v_batch.woken;
		s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
	end if;
	v_cleanup := pgqueue._run_slices(v_namespace, 'delete steps', v_deleted::text[], v_now, p_time_limit, p_isolate => p_isolate);
	v_failed := (v_batch.failed || v_cleanup.failed)::uuid[];
	v_left := v_failed || v_ready[v_batch.done + 1:] || v_deleted[v_cleanup.done + 1:];
	v_full := v_full or v_batch.unfinished or v_cleanup.unfinished;
	if v_checks is not null then
		delete from pgqueue.step_check c where c.namespace = v_namespace and c.ctid = any (v_checks) and c.task_id <> all (v_left);
	end if;
	v_full := pgqueue._save_failure_offset(v_namespace, 'step checks', v_skipped, v_full, cardinality(v_failed));
	s.unfinished := s.unfinished or v_full;
	return s;
exception when {{ template "bad row" }} then
	if p_isolate then
		raise;
	end if;
	return pgqueue._sweep_steps(p_sweep, p_time_limit, true);
end
$$;
