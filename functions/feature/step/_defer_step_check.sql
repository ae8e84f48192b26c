-- Asks maintenance to check a task after this transaction commits, by inserting a row in step_check. _sweep_steps then resumes the task if
-- its wait is over, or deletes its steps and signals if the task was deleted.
create or replace function pgqueue._defer_step_check(p_namespace text, p_task_id uuid)
returns void
language plpgsql
volatile
as $$
declare
	v_id uuid := gen_random_uuid();
begin
	insert into pgqueue.step_check (namespace, id, task_id) values (p_namespace, v_id, p_task_id);
end
$$;
