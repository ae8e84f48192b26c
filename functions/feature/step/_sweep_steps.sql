-- Processes and deletes one batch of rows from step_check, which lists the tasks that maintenance must examine. If a listed task is
-- suspended in a wait for a signal or for child tasks, the function resumes it if that wait is over. This covers a signal or child outcome
-- that arrived while the task was being suspended. If a listed task has been deleted, the function deletes its steps and signals. Running
-- and locked tasks are left for a later call.
-- p_substitute: true if this session runs the job in place of a stalled session (see _lock_job). The function then skips deleted tasks,
-- because without a task row to lock, both sessions could process the same task.
-- woken: the queues to notify, or null if the batch had no READY task. unfinished: true if more work is ready.
create or replace function pgqueue._sweep_steps(
	p_namespace text, p_now timestamptz, p_substitute boolean, out woken text[], out unfinished boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_skipped constant bigint := pgqueue._failure_offset(p_namespace, 'step checks');
	v_checks tid[];
	v_ready uuid[];
	v_deleted uuid[];
	v_batch record;
	v_failed uuid[];
begin
	select array_agg(k.row_id), array_agg(distinct k.task_id) filter (where k.status = 'READY'),
		array_agg(distinct k.task_id) filter (where k.status is null), count(*) = 500
	into v_checks, v_ready, v_deleted, unfinished
	from (
		select c.ctid as row_id, c.task_id, t.status
		from pgqueue.step_check c
		left join lateral (
			select o.status
			from pgqueue.task o
			where o.namespace = p_namespace and o.id = c.task_id and o.status <> 'RUNNING'
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			limit 1
			for no key update skip locked
		) t on true
		where c.namespace = p_namespace
			and (t.status is not null
				or not p_substitute and (select true from pgqueue.task o
					where o.namespace = p_namespace and o.id = c.task_id limit 1) is null)
		offset v_skipped
		limit 500
	) k;
	v_batch := pgqueue._run_batch(p_namespace, 'resume', v_ready::text[], p_now);
	woken := v_batch.woken;
	v_failed := (v_batch.failed || (pgqueue._run_batch(p_namespace, 'delete steps', v_deleted::text[], p_now)).failed)::uuid[];
	if v_checks is not null then
		delete from pgqueue.step_check c where c.namespace = p_namespace and c.ctid = any (v_checks) and c.task_id <> all (v_failed);
	end if;
	unfinished := pgqueue._save_failure_offset(p_namespace, 'step checks', v_skipped, unfinished, cardinality(v_failed));
end
$$;
