-- Locks a task that may have finished, so that the caller can change its status. It moves an archived task back to task_live. If the task's
-- outcome is not counted in the statistics yet, it appends that outcome to count_log before the caller overwrites it. Returns false if the
-- task does not have one of p_statuses, or if p_lease_number is given and differs from the task's.
create or replace function pgqueue._reopen(p_namespace text, p_task_id uuid, p_statuses pgqueue.task_status[],
	p_lease_number integer default null)
returns boolean
language plpgsql
as $$
declare
	v_task record;
	v_old record;
begin
	loop
		select t.claimable is null as archived, t.queue, t.name, t.status, t.counted, t.created_at, t.finished_at, t.run_after,
			pgqueue._timed_start(t.status, t.lease_id, t.started_at) as started_at
		into v_task
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
			and t.lease_number = coalesce(p_lease_number, t.lease_number)
		for no key update;
		exit when found;
		-- The locking query finds no row if the task moved between task_live and task_history while the query waited for its lock. So try
		-- again if the task still matches.
		perform from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_task_id and t.status = any (p_statuses)
			and t.lease_number = coalesce(p_lease_number, t.lease_number);
		if not found then
			return false;
		end if;
	end loop;
	if v_task.archived then
		-- Delete before inserting, because a consumer of logical decoding that applies changes by task ID would otherwise apply the delete
		-- last and lose the task.
		delete from pgqueue.task_history t where t.namespace = p_namespace and t.id = p_task_id returning t.* into strict v_old;
		insert into pgqueue.task_live (
			namespace, id, name, queue, priority, max_attempts, run_after, scheduled_at, created_at, status, attempt, lease_number,
			started_at, finished_at, cancel_requested_at, result, progress, waits_for, also_waits_for, lock_key, active_key, payload,
			metadata, resource_keys, grouped, policy, generation, superseded_by, large_group, crash_limit, fairness_key,
			failure_task_id, has_run, earlier_failures, backoff_until,
			sequence_key, sequence_number,
			expires_at, expired, replaced_by, requested_at, signal_generation,
			lane, lease_id, worker, claimable, counted)
		values (
			p_namespace, v_old.id, v_old.name, v_old.queue, v_old.priority, v_old.max_attempts, v_old.run_after, v_old.scheduled_at,
			v_old.created_at, v_old.status, v_old.attempt, v_old.lease_number, v_old.started_at, v_old.finished_at,
			v_old.cancel_requested_at, v_old.result, v_old.progress, v_old.waits_for, v_old.also_waits_for, v_old.lock_key,
			v_old.active_key, v_old.payload, v_old.metadata, v_old.resource_keys, v_old.grouped, v_old.policy, v_old.generation,
			v_old.superseded_by, v_old.large_group, v_old.crash_limit, v_old.fairness_key,
			v_old.failure_task_id, v_old.has_run, v_old.earlier_failures, v_old.backoff_until,
			v_old.sequence_key, v_old.sequence_number,
			v_old.expires_at, v_old.expired, v_old.replaced_by, v_old.requested_at, v_old.signal_generation,
			pgqueue._lane(v_old.fairness_key, false), coalesce(v_old.lease_id, pgqueue._no_lease()), v_old.worker, false, true);
	elsif v_task.finished_at is null or v_task.counted then
		return true;
	else
		update pgqueue.task_live t set counted = true where t.namespace = p_namespace and t.id = p_task_id;
	end if;
	perform pgqueue._log_tallies(p_namespace, array[pgqueue._new_tally(v_task.queue, v_task.name, v_task.status, -v_task.archived::integer,
		v_task.archived or v_task.counted, v_task.created_at, v_task.finished_at, v_task.run_after, v_task.started_at)]);
	return true;
end
$$;
