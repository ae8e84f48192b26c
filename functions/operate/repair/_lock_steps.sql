-- Validates p_name, the name of a step or signal, and locks the task so that the caller can change that step or signal. Raises an error if
-- the task is unknown, RUNNING or SUCCESSFUL; p_what names the action in its message. Returns the task's generation (see _lock_for_repair).
create or replace function pgqueue._lock_steps(p_namespace text, p_task_id uuid, p_name text, p_what text)
returns uuid
language plpgsql
volatile
as $$
declare
	v_error text := pgqueue._name_error('name', p_name, 200);
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	return pgqueue._lock_for_repair(p_namespace, p_task_id, '{READY,FAILED,LOST,DISCARDED}', p_what, 'READY, FAILED, LOST or DISCARDED');
end
$$;
