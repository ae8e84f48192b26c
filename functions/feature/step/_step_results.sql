-- Returns a task's steps as a JSON object that maps each step's name to its kind, state and result. This is the format of
-- task_failure.steps.
create or replace function pgqueue._step_results(p_namespace text, p_task_id uuid)
returns jsonb
language plpgsql
stable
as $$
declare
	v_steps jsonb;
begin
	select coalesce(jsonb_object_agg(s.name, jsonb_build_object('kind', s.kind, 'state', s.state,
		'result', case when s.kind <> 'CHILD_WAIT' then s.result end)), '{}')
	into v_steps
	from pgqueue.step s
	where s.namespace = p_namespace and s.task_id = p_task_id;
	return v_steps;
end
$$;
