-- Resumes those of the locked tasks p_task_ids whose wait is over, and passes on the signals of those that are superseded. Returns the
-- queues to notify, or null if there are no tasks.
create or replace function pgqueue._resume_checked(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns text[]
language plpgsql
volatile
as $$
declare
	v_id uuid;
	v_follower_id uuid;
	v_woken text[];
begin
	foreach v_id in array p_task_ids loop
		-- The task may have received a signal (see send_signal). In the column generation, null stands for the task's own ID. So this
		-- update leaves the generation the same, and is made only for two side effects. First, it writes a new version of the task's
		-- row. A REPEATABLE READ or SERIALIZABLE transaction whose snapshot is too old to see the signal then cannot lock the row, and so
		-- cannot claim the task. Second, a non-null generation makes _complete_and_delete delete the task's signals along with the task.
		update pgqueue.task_live t set generation = coalesce(t.generation, t.id) where t.namespace = p_namespace and t.id = v_id;
		v_woken := v_woken || array(select q from pgqueue._resume(p_namespace, v_id, p_now) q);
		select t.superseded_by into v_follower_id from pgqueue.task t where t.namespace = p_namespace and t.id = v_id;
		continue when v_follower_id is null;
		if not pgqueue._pass_signals(p_namespace, v_id, v_follower_id) then
			perform pgqueue._defer_step_check(p_namespace, v_id);
		end if;
	end loop;
	return v_woken;
end
$$;
