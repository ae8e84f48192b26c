create or replace function pgqueue.delete_step_errors(
	task_id uuid,
	lease_number integer,
	names text[] default null,
	namespace text default null)
returns integer
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('delete_step_errors', delete_step_errors.namespace);
	v_deleted integer;
	v_reopened integer;
begin
	perform pgqueue._check_id_count('names', delete_step_errors.names, 250000);
	perform pgqueue._lock_for_steps(v_namespace, delete_step_errors.task_id, delete_step_errors.lease_number);
	delete from pgqueue.step s
	where s.namespace = v_namespace and s.task_id = delete_step_errors.task_id and s.state = 'FAILED'
		and (delete_step_errors.names is null or s.name = any (delete_step_errors.names));
	get diagnostics v_deleted = row_count;
	update pgqueue.step s
	set state = 'WAITING', result = null, saved_at = null, lease_number = 0, deadline = case when s.state = 'TIMED_OUT' then s.deadline end
	where s.namespace = v_namespace and s.task_id = delete_step_errors.task_id and s.name = any (delete_step_errors.names)
		and s.kind = 'CHILD_WAIT' and s.state <> 'WAITING';
	get diagnostics v_reopened = row_count;
	return v_deleted + v_reopened;
end
$$;
comment on function pgqueue.delete_step_errors is
'Deletes errors that save_step_error stored, so that those steps run again, and returns their number. Call it before failing the attempt because of such an error. It never deletes a step''s result.
A wait for children that is listed in names is reopened and counted, so that await_children decides it again. If it had timed out it keeps its deadline, and otherwise its timeout starts again.
task_id, lease_number: from claim. names: the steps; default all. namespace: default ''default''.
Errors: PQ011 the task is no longer running under this lease number.';
