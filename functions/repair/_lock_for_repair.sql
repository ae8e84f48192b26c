-- Locks a task, or raises PQ008 if it does not exist and PQ009 if it has none of these statuses. p_what and p_allowed are for that error's
-- message. Returns the task's generation, which identifies its signals.
create or replace function pgqueue._lock_for_repair(
	p_namespace text, p_task_id uuid, p_statuses pgqueue.task_status[], p_what text, p_allowed text)
returns uuid
language plpgsql
volatile
as $$
declare
	v_generation uuid;
begin
	loop
		select coalesce(t.generation, t.id) into v_generation
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
		for no key update;
		exit when found;
		-- A task that moved to the other partition meanwhile looks deleted to that statement.
		perform from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses);
		if not found then
			perform pgqueue._raise_invalid_state(p_namespace, p_what, p_task_id, p_allowed);
		end if;
	end loop;
	-- A new row version keeps transactions whose snapshot lacks the repair from claiming the task. The generation tells
	-- _complete_and_delete that the task has dependent rows.
	update pgqueue.task_live t set generation = v_generation where t.namespace = p_namespace and t.id = p_task_id and t.status = 'READY';
	return v_generation;
end
$$;
