-- Completes those of the given tasks whose retention is 0, by deleting them and their dependent rows. It counts them as SUCCESSFUL in the
-- statistics, and calls _on_ended to release their keys. It skips a task that is locked, may be a member of a group or has an oversized
-- result. The caller must use its normal UPDATE to complete any task that was not deleted.
-- done: the IDs of the deleted tasks, or null if there are none. woken: the queues to notify.
create or replace function pgqueue._complete_and_delete(
	p_namespace text, p_task_ids uuid[], p_lease_numbers integer[], p_results jsonb[], out done uuid[], out woken text[])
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
	with item as materialized (
		select c.row_id, u.result
		from (select i.* from unnest(p_task_ids, p_lease_numbers, p_results) i (id, lease_number, result) order by i.id) u
		cross join lateral (
			select t.ctid as row_id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = u.id and t.lease_number = u.lease_number and t.grouped is not true
				-- Delete a LOST task only if the statistics already include its LOST outcome (t.counted), because this statement counts
				-- only the success. When a worker reports a late success for a LOST task, pgqueue.complete first calls _reopen, which
				-- counts the LOST outcome.
				and (t.status = 'RUNNING' or t.status = 'LOST' and t.counted)
				and pgqueue._size_error('result', u.result) is null
				-- The retention of the task's type takes precedence over that of its queue, as in _retention.
				and case when t.name = any (v_types) then true when t.name = any (v_kept_types) then false
					when t.queue = any (v_queues) then true when t.queue = any (v_kept_queues) then false
					else '' = any (v_queues) end
				-- At REPEATABLE READ and SERIALIZABLE, skip a task that has an active key or window key. An enqueue that was deduplicated
				-- by that key may have added the task to a group after this transaction took its snapshot. This transaction would not see
				-- the membership, so the group would never receive the deleted task's outcome.
				and not (v_fixed_snapshot and (t.lock_key is not null
					or (select w.key from pgqueue.unique_window w
						where w.namespace = p_namespace and w.task_id between u.id and u.id
							and w.task_id <> '00000000-0000-0000-0000-000000000000'
						order by w.task_id limit 1) is not null))
				and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			limit 1
			-- A transaction that is adding a task to a group locks the task FOR KEY SHARE (see _pin_tasks). FOR UPDATE conflicts with that
			-- lock, so such a task is skipped. The weaker FOR NO KEY UPDATE would not skip it.
			for update skip locked
		) c
	), deleted as (
		delete from pgqueue.task_live t
		using item i
		where t.namespace = p_namespace and t.ctid = i.row_id
		-- The column "attempted" is true if the task may have rows in the tables attempt, task_copy or signal, which _on_deleted must then
		-- delete.
		returning t.id, t.name, i.result, t.lease_number > 1 or t.counted is not null or t.generation is not null as attempted,
			pgqueue._new_tally(t.queue, t.name, 'SUCCESSFUL', 0, case when t.counted is not null then false end, t.created_at, v_now,
				t.run_after, t.started_at) as tally,
			{{ template "to release" "'SUCCESSFUL'" }} as ended
	)
	select array_agg(g.id), array_agg(g.ended) filter (where g.ended is not null),
		array_agg(row(g.id, g.name, 'SUCCESSFUL', g.result, null)::pgqueue.member_result),
		array_agg(g.id) filter (where g.attempted), array_agg(g.tally)
	into done, v_ended, v_deleted, v_attempted, v_tallies
	from deleted g;
	perform pgqueue._on_deleted(p_namespace, v_deleted, v_attempted), pgqueue._log_tallies(p_namespace, v_tallies);
	woken := array(select q from pgqueue._on_ended(p_namespace, v_ended) q);
end
$$;
