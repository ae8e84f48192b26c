-- Brings the copied steps in failure_record up to date, before the original steps are deleted. p_task_ids are failure tasks (see
-- _enqueue_failure_tasks), each of which has a record with a copy of the failed task's steps. The copy can be incomplete if the task was
-- ended at REPEATABLE READ or SERIALIZABLE, because that transaction could not see steps saved after its snapshot.
create or replace function pgqueue._update_failure_records(p_namespace text, p_task_ids uuid[])
returns void
language plpgsql
volatile
strict
as $$
declare
	v_record record;
	v_steps jsonb;
begin
	for v_record in
		select r.task_id, r.failed_task_id
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select o.task_id, o.failed_task_id, o.steps from pgqueue.failure_record o
			where o.namespace = p_namespace and o.task_id = i.id limit 1
		) r
		cross join lateral (
			select jsonb_object_agg(s.name, jsonb_build_object('state', s.state)) as states
			from pgqueue.step s
			where s.namespace = p_namespace and s.task_id = r.failed_task_id
		) s
		where not r.steps @> s.states
	loop
		v_steps := pgqueue._step_results(p_namespace, v_record.failed_task_id);
		update pgqueue.failure_record r set steps = v_steps where r.namespace = p_namespace and r.task_id = v_record.task_id;
	end loop;
end
$$;
