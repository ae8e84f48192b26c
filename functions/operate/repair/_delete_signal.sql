-- Deletes the signal p_name of a task that the caller has locked. If await_signal timed out before the signal arrived, the row in the table
-- `signal` records that timeout instead, and the function deletes that row. Returns false if there is no row.
--
-- If there was a row, the function also deletes the steps that received the signal, and an await_signal step that timed out waiting for it.
-- It keeps steps that are still waiting, and await_any_signal steps that timed out. The column step.signals is null for an await_signal
-- step, and is set for an await_any_signal step.
-- p_generation: the ID under which the task's signals are stored, as returned by _lock_for_repair.
create or replace function pgqueue._delete_signal(p_namespace text, p_task_id uuid, p_generation uuid, p_name text)
returns boolean
language plpgsql
volatile
as $$
begin
	delete from pgqueue.signal g
	where g.namespace = p_namespace and g.task_id = p_task_id and g.generation = p_generation and g.name = p_name;
	if not found then
		return false;
	end if;
	delete from pgqueue.step s
	where s.namespace = p_namespace and s.task_id = p_task_id and s.kind = 'SIGNAL' and coalesce(s.signals[1], s.name) = p_name
		and (s.state = 'DONE' or s.state = 'TIMED_OUT' and s.signals is null);
	return true;
end
$$;
