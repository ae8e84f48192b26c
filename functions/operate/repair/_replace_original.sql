-- Implements discard_original for copy_task. It discards the task p_task_id, which the caller has locked, and enqueues p_request, which
-- _copy_request built for the copy. A task that is SUCCESSFUL or already DISCARDED keeps its status. If both tasks are in the same
-- sequence, the copy takes over the original's position, so that no later task overtakes it. Raises PQ009 if the copy is a duplicate of
-- another task.
-- receipt: the result of the enqueue, which may be an error. woken: the queues to notify because of the discard.
create or replace function pgqueue._replace_original(
	p_namespace text, p_task_id uuid, p_request pgqueue._request, p_now timestamptz, out receipt pgqueue.receipt, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_sequence_key constant text := r.sequence_key;
	v_copy_id constant uuid := pgqueue._new_id(p_now);
	v_statuses pgqueue.task_status[] := '{READY,FAILED,LOST}'::pgqueue.task_status[];
	v_entry record;
	v_inherits boolean;
	v_waits text[];
begin
	select e.row_id, e.key, e.has_turn, e.halts into v_entry from pgqueue._find_entry(p_namespace, p_task_id) e;
	v_inherits := v_entry.key = pgqueue._sequence_id(v_sequence_key);
	if v_inherits then
		update pgqueue.sequence_entry e set task_id = v_copy_id, halts = false where e.namespace = p_namespace and e.ctid = v_entry.row_id;
		r.task_id := v_copy_id;
		r.sequence_key := null; -- otherwise the enqueue would append a second entry
	end if;
	if v_entry.halts then
		v_statuses := v_statuses || 'DISCARDED'::pgqueue.task_status;
	end if;
	if pgqueue._reopen(p_namespace, p_task_id, v_statuses) then
		woken := array(
			select q from pgqueue._end_tasks(p_namespace, array[p_task_id], '{DISCARDED}', p_now) e,
				pgqueue._on_ended(p_namespace, e.ended) q);
	end if;
	receipt := pgqueue._enqueue(p_namespace, r, false);
	if receipt.disposition <> 'CREATED' then
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot replace task %s by a copy, task %s has the copy''s key', p_task_id, receipt.task_id),
			detail = jsonb_build_object('task_id', p_task_id, 'holder_id', receipt.task_id)::text,
			hint = 'If that task does the same work, discard this one. Otherwise give the copy another key.';
	elsif receipt.disposition = 'CREATED' and v_inherits then
		update pgqueue.task_live t set sequence_key = v_sequence_key where t.namespace = p_namespace and t.id = v_copy_id
		returning pgqueue._waits(t.waits_for, t.also_waits_for) into v_waits;
		if not v_entry.has_turn then
			perform pgqueue._set_waits(p_namespace, v_copy_id, v_waits || pgqueue._sequence_wait(v_sequence_key));
		end if;
	end if;
end
$$;
