-- Raises the error for an operation that cannot be applied to a task: PQ008 if the task does not exist, and otherwise PQ009, which reports
-- the task's status. p_what and p_allowed are used in the error message: p_what names the operation, and p_allowed lists the statuses that
-- the operation accepts.
create or replace function pgqueue._raise_invalid_state(p_namespace text, p_what text, p_task_id uuid, p_allowed text)
returns void
language plpgsql
stable
as $$
declare
	v_status pgqueue.task_status := (select t.status from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id);
begin
	if v_status is null then
		raise exception using errcode = 'PQ008',
			message = format('unknown task: there is no task %s in namespace %s', coalesce(p_task_id::text, 'null'),
				pgqueue._excerpt(to_jsonb(p_namespace))),
			hint = 'It may have been pruned, or belong to another namespace.';
	end if;
	raise exception using errcode = 'PQ009',
		message = format('invalid state: cannot %s task %s, it is %s; it must be %s', p_what, p_task_id, v_status, p_allowed),
		detail = jsonb_build_object('task_id', p_task_id, 'status', v_status)::text;
end
$$;
