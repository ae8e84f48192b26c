-- Puts a task back into its sequence when _revive makes it READY again. If the task still has its row in sequence_entry, it keeps its
-- position and stops halting the sequence. Otherwise it is appended. The caller has locked the sequence and the task.
--
-- p_waits lists the task's wait reasons (see _set_waits). The function returns an updated list, which includes the wait reason for the
-- sequence only if another entry is ahead of the task in the sequence.
create or replace function pgqueue._rejoin_sequence(p_namespace text, p_task_id uuid, p_sequence_key text, p_waits text[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_reason text := pgqueue._sequence_wait(p_sequence_key);
	v_entry record;
begin
	p_waits := array_remove(p_waits, v_reason);
	select e.row_id, e.has_turn into v_entry from pgqueue._find_entry(p_namespace, p_task_id) e;
	if not found then
		return p_waits || array_remove(pgqueue._append_to_sequences(p_namespace, array[p_sequence_key], array[p_task_id]), null);
	end if;
	update pgqueue.sequence_entry e set halts = false where e.namespace = p_namespace and e.ctid = v_entry.row_id;
	return case when v_entry.has_turn then p_waits else p_waits || v_reason end;
end
$$;
