-- Gives the position of the locked task p_task_id in the sequence p_key to the new task p_copy_id, which was enqueued without that key.
-- Returns whether the new task also waits for something else, so that the caller must call _untangle_task.
create or replace function pgqueue._take_position(p_namespace text, p_task_id uuid, p_copy_id uuid, p_key text)
returns boolean
language plpgsql
volatile
as $$
declare
	v_entry record;
	v_waits text[];
begin
	select e.row_id, e.has_turn into strict v_entry from pgqueue._find_entry(p_namespace, p_task_id) e;
	update pgqueue.sequence_entry e set task_id = p_copy_id, halts = false where e.namespace = p_namespace and e.ctid = v_entry.row_id;
	update pgqueue.task_live t set sequence_key = p_key where t.namespace = p_namespace and t.id = p_copy_id
	returning pgqueue._waits(t.waits_for, t.also_waits_for) into v_waits;
	if not v_entry.has_turn then
		perform pgqueue._set_waits(p_namespace, p_copy_id, v_waits || pgqueue._sequence_wait(p_key));
	end if;
	return v_waits[1] is not null;
end
$$;
