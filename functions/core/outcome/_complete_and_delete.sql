-- Completes tasks by deleting them from task_live, which saves the update of a row that would soon be deleted anyway. A task whose
-- retention is 0 is gone afterwards, with its dependent rows. If p_archive is true, the other tasks move to task_history. The function
-- counts both kinds as SUCCESSFUL in the statistics, and calls _on_ended to release their keys. It skips a task that is locked, may be a
-- member of a group or has an oversized result. The caller must use its normal UPDATE to complete any task that was skipped.
-- done: the IDs of the completed tasks, or null if there are none. woken: the queues to notify.
create or replace function pgqueue._complete_and_delete(
	p_namespace text, p_task_ids uuid[], p_lease_numbers integer[], p_results jsonb[], p_archive boolean default false,
	out done uuid[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	-- v_types and v_queues list the task types and queues whose retention is 0. v_kept_types and v_kept_queues list those with a longer
	-- retention. The queue name '' denotes the default for the namespace.
	v_types text[];
	v_queues text[];
	v_kept_types text[];
	v_kept_queues text[];
	v_fixed_snapshot constant boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	v_kept_rows tid[];
	v_kept_results jsonb[];
	v_deleted_rows tid[];
	v_deleted pgqueue.member_result[];
	v_attempted uuid[];
	v_now timestamptz := pgqueue._now();
	v_tallies pgqueue._tally[];
	v_ended pgqueue._ended_task[];
begin
	select array_agg(r.task_name) filter (where r.task_name <> '' and r.retention = interval '0'),
		array_agg(r.queue) filter (where r.task_name = '' and r.retention = interval '0'),
		array_agg(r.task_name) filter (where r.task_name <> '' and r.retention <> interval '0'),
		array_agg(r.queue) filter (where r.task_name = '' and r.retention <> interval '0')
	into v_types, v_queues, v_kept_types, v_kept_queues
	from pgqueue.retention r
	where r.namespace = p_namespace;
	{{- /* 1 if the task is to be kept, and otherwise 0. Its type's retention takes precedence over its queue's, as in _retention. */}}
	{{- $kept := `case when t.name = any (v_types) then 0 when t.name = any (v_kept_types) then 1
				when t.queue = any (v_queues) then 0 when t.queue = any (v_kept_queues) then 1
				when '' = any (v_queues) then 0 else 1 end` }}
	select array_agg(c.id), array_agg(c.ended) filter (where c.ended is not null), array_agg(c.tally),
		array_agg(c.row_id) filter (where (c.tally).kept = 1), array_agg(u.result) filter (where (c.tally).kept = 1),
		array_agg(c.row_id) filter (where (c.tally).kept = 0),
		array_agg(row(c.id, (c.tally).name, 'SUCCESSFUL', u.result, null)::pgqueue.member_result) filter (where (c.tally).kept = 0),
		array_agg(c.id) filter (where (c.tally).kept = 0 and c.attempted)
	into done, v_ended, v_tallies, v_kept_rows, v_kept_results, v_deleted_rows, v_deleted, v_attempted
	from (
		-- A task that is listed twice must be counted once.
		select distinct on (i.id, i.lease_number) i.*
		from unnest(p_task_ids, p_lease_numbers, p_results) i (id, lease_number, result)
		order by i.id, i.lease_number
	) u
	cross join lateral (
		select t.ctid as row_id, t.id, {{ template "to release" "'SUCCESSFUL', t.lease_id" }} as ended,
			pgqueue._new_tally(t.queue, t.name, 'SUCCESSFUL', {{ $kept }}, case when t.counted is not null then false end,
				t.created_at, v_now, t.run_after, t.started_at) as tally,
			-- Whether the task may have rows in the tables attempt, task_copy or signal, which _on_deleted must delete with it.
			t.lease_number > 1 or t.counted is not null or t.generation is not null as attempted
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = u.id and t.lease_number = u.lease_number and t.grouped is not true
			and pgqueue._size_error('result', u.result) is null
			and case when {{ $kept }} = 1 then
				-- Moving a task copies its values, whereas an update leaves large ones where they are. So that an outcome stays quick,
				-- leave a large task to _archive_step, which limits the bytes of each batch.
				p_archive and t.status = 'RUNNING'
					and pg_column_size(t.payload) + coalesce(pg_column_size(t.progress), 0) <= 8192
			else
				-- Delete a LOST task only if the statistics already include its LOST outcome (t.counted), because this function counts
				-- only the success. When a worker reports a late success for a LOST task, pgqueue.complete first calls _reopen, which
				-- counts the LOST outcome.
				(t.status = 'RUNNING' or t.status = 'LOST' and t.counted)
				-- At REPEATABLE READ and SERIALIZABLE, skip a task that has an active key or window key. An enqueue that was deduplicated
				-- by that key may have added the task to a group after this transaction took its snapshot. This transaction would not see
				-- the membership, so the group would never receive the deleted task's outcome.
				and not (v_fixed_snapshot and (t.lock_key is not null
					or (select w.key from pgqueue.unique_window w
						where w.namespace = p_namespace and w.task_id between u.id and u.id
							and w.task_id <> '00000000-0000-0000-0000-000000000000'
						order by w.task_id limit 1) is not null))
			end
			and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
		limit 1
		-- A transaction that is adding a task to a group locks the task FOR KEY SHARE (see _pin_tasks). FOR UPDATE conflicts with that
		-- lock, so such a task is skipped. The weaker FOR NO KEY UPDATE would not skip it.
		for update skip locked
	) c;
	if v_kept_rows is not null then
		perform pgqueue._archive(p_namespace, v_kept_rows, v_now, v_kept_results);
	end if;
	if v_deleted_rows is not null then
		if v_ended is not null then -- some may have active keys
			perform from pgqueue.failed_key f where f.namespace = p_namespace limit 1;
			if found then
				perform pgqueue._record_completions(p_namespace, v_ended), pgqueue._delete_failed_keys(p_namespace, v_attempted);
			end if;
		end if;
		delete from pgqueue.task_live t where t.namespace = p_namespace and t.ctid = any (v_deleted_rows);
		perform pgqueue._on_deleted(p_namespace, v_deleted, v_attempted);
	end if;
	perform pgqueue._log_tallies(p_namespace, v_tallies);
	if v_ended is not null then
		woken := array(select q from pgqueue._on_ended(p_namespace, v_ended) q);
	end if;
end
$$;
