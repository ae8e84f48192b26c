-- Locks a task and returns the generation under which its signals are stored. Raises PQ008 if the task does not exist, and PQ009 if its
-- status is not in p_statuses.
--
-- If the task is READY, the function also updates its row, so that a transaction whose snapshot is too old to see the caller's changes
-- cannot claim the task.
-- p_what, p_allowed: the action and the allowed statuses, as text for the error message.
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
		select {{ template "signal generation" "t" }} into v_generation
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
		for no key update;
		exit when found;
		-- The locking query also finds nothing if the task moved between task_live and task_history meanwhile. Try again in that case.
		perform from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses);
		if not found then
			perform pgqueue._raise_invalid_state(p_namespace, p_what, p_task_id, p_allowed);
		end if;
	end loop;
	perform pgqueue._check_match(p_namespace, array[p_task_id]);
	-- Write a new row version. PostgreSQL then refuses to let a REPEATABLE READ or SERIALIZABLE transaction with an older snapshot lock the
	-- row. So a transaction that cannot see the caller's changes, such as a deleted step, cannot claim the task.
	--
	-- The update also makes t.generation non-null. That tells _complete_and_delete that the task may have rows to delete in other tables,
	-- such as signal and task_copy.
	update pgqueue.task_live t set generation = coalesce(t.generation, t.id)
	where t.namespace = p_namespace and t.id = p_task_id and t.status = 'READY';
	return v_generation;
end
$$;
