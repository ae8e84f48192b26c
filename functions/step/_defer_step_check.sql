-- Asks _sweep_steps to check a task after this transaction has committed.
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
