-- Implements discard_original for copy_task. It ends the task p_task_id, which the caller has locked, enqueues p_request, which
-- _copy_request built for the copy, and passes on the links that the table in docs/operate/repairs.md lists. A task that has succeeded,
-- or that a newer one has replaced already, stays as it is. Raises an error if the copy is rejected, is a duplicate or could never start.
-- p_holder_id, p_target_id: for a LATEST request, the first of holder_ids, and target_id, from _meet_holders. The target becomes the copy.
-- receipt: the result of the enqueue. woken: the queues to notify for other tasks.
-- Previews repeat these rules in internal/ops/waitgraph/rehearsal.go. Change both: TestRepairModel compares them.
create or replace function pgqueue._replace_original(
	p_namespace text, p_task_id uuid, p_request pgqueue._request, p_holder_id uuid, p_target_id uuid, p_join_groups boolean,
	p_now timestamptz, out receipt pgqueue.receipt, out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_sequence_key constant text := r.sequence_key;
	v_new_id constant uuid := pgqueue._new_id(p_now);
	v_copy_id constant uuid := coalesce(p_target_id, v_new_id);
	v_latest constant boolean := r.on_duplicate = 'LATEST';
	v_statuses constant pgqueue.task_status[] := pgqueue._discardable_statuses(p_namespace, p_task_id);
	v_original record;
	v_entry record;
	v_inherits boolean;
	v_failure record;
	v_waits text[];
begin
	select o.status, o.lease_number, o.waits_for, o.lock_key, {{ template "replaceable" }} as replaceable into v_original
	from pgqueue.task o
	where o.namespace = p_namespace and o.id = p_task_id;
	select e.row_id, e.key, e.has_turn into v_entry from pgqueue._find_entry(p_namespace, p_task_id) e;
	v_inherits := v_entry.key = pgqueue._sequence_id(v_sequence_key) and p_target_id is null;
	if v_inherits then
		update pgqueue.sequence_entry e set task_id = v_copy_id, halts = false where e.namespace = p_namespace and e.ctid = v_entry.row_id;
		r.sequence_key := null; -- otherwise the enqueue would append a second entry
	end if;
	if v_original.replaceable then
		woken := pgqueue._end_original(p_namespace, p_task_id, v_copy_id, v_original.status = any (v_statuses), p_join_groups, p_now);
	end if;
	if v_original.status = 'READY' and pgqueue._is_wait(v_original.waits_for, 'task') and r.lock_key = v_original.lock_key then
		r.on_duplicate := 'LATEST';
	end if;
	-- A failure task undoes the work that the copy repeats, so the copy waits for it. A dead letter would hold the copy indefinitely.
	select f.id, f.queue, f.name, f.status, f.lease_number into v_failure
	from pgqueue.task_live f
	where f.namespace = p_namespace and f.status in ('READY', 'RUNNING')
		and f.id = (select t.failure_task_id from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id limit 1);
	r.awaits := case when found and (pgqueue._may_have_run(v_failure.status, v_failure.lease_number) or v_failure.queue = r.queue
		or not pgqueue._is_dead_letter(p_namespace, v_failure.queue, v_failure.name, p_now)) then 'end' end;
	r.task_id := v_new_id;

	receipt := pgqueue._enqueue(p_namespace, r, false);
	if receipt.error_code is not null then
		perform pgqueue._raise(receipt);
	elsif v_latest and p_holder_id is null and receipt.disposition <> 'REUSED' and receipt.task_id <> v_copy_id then
		-- The holder has started, ended or appeared since _meet_holders, or is locked. The original has been linked to the wrong task.
		perform pgqueue._raise(pgqueue._race_error('busy', r.task_name, r.active_key));
	elsif receipt.disposition = 'REUSED' or receipt.task_id <> v_copy_id then
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot replace task %s by a copy, task %s has the copy''s key', p_task_id, receipt.task_id),
			detail = jsonb_build_object('task_id', p_task_id, 'holder_id', receipt.task_id)::text,
			hint = 'If that task does the same work, discard this one. If this payload is newer and must run, set on_duplicate in '
				'options to LATEST. Otherwise give the copy another key.';
	elsif v_inherits then
		update pgqueue.task_live t set sequence_key = v_sequence_key where t.namespace = p_namespace and t.id = v_copy_id
		returning pgqueue._waits(t.waits_for, t.also_waits_for) into v_waits;
		if not v_entry.has_turn then
			perform pgqueue._set_waits(p_namespace, v_copy_id, v_waits || pgqueue._sequence_wait(v_sequence_key));
		end if;
	end if;
	if r.awaits is not null then
		perform pgqueue._pin_tasks(p_namespace, array[v_failure.id]);
		perform pgqueue._insert_members(p_namespace, array[row(v_copy_id, p_now, v_failure.id)::pgqueue._membership], '{true}');
		woken := woken || (pgqueue._advance_groups(p_namespace, array[v_failure.id], array[v_copy_id], 'RETRY', 200)).woken;
	end if;
	if v_original.replaceable and p_join_groups then
		perform pgqueue._transfer_failure_record(p_namespace, p_task_id, v_copy_id,
			pgqueue._may_have_run(v_original.status, v_original.lease_number));
		woken := woken || (pgqueue._advance_groups(p_namespace, array[p_task_id, v_copy_id], null, 'RETRY', 2147483647)).woken;
	end if;
	if not pgqueue._untangle_task(p_namespace, v_copy_id) then
		raise exception using errcode = 'PQ009',
			message = format('invalid state: cannot replace task %s, the copy would be behind a task that awaits it', p_task_id),
			detail = jsonb_build_object('task_id', p_task_id, 'cause', 'sequence')::text, hint = 'Give the copy another sequence key.';
	end if;
end
$$;
