-- Deletes the signal p_name, or the row that records its timeout, from a task that the caller has locked. Returns false if there is no such
-- row. It also deletes the steps that received this signal, and an await_signal step that timed out waiting for it. An await_any_signal
-- step that timed out is kept; it differs from an await_signal step in that s.signals is not null. A step that is still waiting is kept
-- too, with its deadline.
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
