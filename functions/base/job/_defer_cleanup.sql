-- Returns whether routine archiving and pruning should wait for an old snapshot to end, and records the decision in the table chore. While
-- such a snapshot exists, deleting rows frees no space, and every cleanup batch would read the dead index entries of all rows deleted so
-- far. The caller has locked the maintenance job 'archive' or 'prune' (see _lock_job).
--
-- The row 'snapshot' in chore stores an allowance: the number of rows that maintenance may delete before it checks for old snapshots again.
-- When the allowance is used up, maintenance waits until every snapshot that is older than the start of that allowance has ended. It then
-- gets a new allowance. An allowance lasts at least a second: a busy queue can use one up in milliseconds, and its own short transactions
-- would then count as old snapshots.
--
-- If maintenance had to wait, the new allowance is twice as large. Otherwise it is half as large, but at least v_min_allowance. The
-- doubling matters where some long-lived snapshot is always open, as on a busy standby. Maintenance must then wait after every allowance,
-- so with a fixed allowance it might never catch up.
create or replace function pgqueue._defer_cleanup(p_namespace text)
returns boolean
language plpgsql
volatile
as $$
declare
	v_min_allowance constant bigint := 5000::bigint;
	v_now constant timestamptz := pgqueue._now();
	-- The JSON object that is stored in the row 'snapshot'. 'allowance' is the current allowance, in rows. 'since', 'xid' and 'deleted' are
	-- the time, the transaction ID and the value of v_deleted when that allowance began. 'waiting' is present while cleanup is deferred.
	v_state jsonb;
	v_deleted bigint;
	v_allowance bigint;
	v_waiting boolean;
	v_position text;
begin
	select c.position::jsonb into v_state from pgqueue.chore c where c.namespace = p_namespace and c.name = 'snapshot';
	-- Count the rows deleted so far. A finished task's row is deleted twice: from task_live when it is archived, and from task_history when
	-- it is pruned. c.finished counts all finished tasks, and c.kept those still in task_history. So about c.finished rows were deleted
	-- from task_live and c.finished - c.kept from task_history, for a total of 2 * c.finished - c.kept.
	select coalesce(sum(2 * c.finished - c.kept), 0)::bigint into v_deleted from pgqueue.task_count c where c.namespace = p_namespace;
	v_allowance := coalesce((v_state ->> 'allowance')::bigint, v_min_allowance);
	if abs(v_deleted - coalesce((v_state ->> 'deleted')::bigint, 0)) < v_allowance
		or v_now - (v_state ->> 'since')::timestamptz between interval '0' and interval '1 second' then
		return false;
	end if;
	-- PostgreSQL caches the list of sessions until the transaction ends, and prune_step gets here once per batch.
	perform pg_stat_clear_snapshot();
	v_waiting := pgqueue._old_snapshot_exists((v_state ->> 'xid')::bigint) is true;
	if v_waiting and v_state ? 'waiting' then
		return true;
	elsif v_waiting then
		v_position := (v_state || '{"waiting": true}')::text;
	else
		v_position := jsonb_build_object('since', v_now, 'xid', pg_current_xact_id()::text::bigint, 'deleted', v_deleted,
			'allowance', case when v_state ? 'waiting' then 2 * v_allowance else greatest(v_allowance / 2, v_min_allowance) end)::text;
	end if;
	if (pgqueue._lock_job(p_namespace, 'snapshot', 'infinity')).name is not null then
		update pgqueue.chore c set position = v_position where c.namespace = p_namespace and c.name = 'snapshot';
	end if;
	return v_waiting;
end
$$;
