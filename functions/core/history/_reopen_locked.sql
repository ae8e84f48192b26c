{{- $insert := `insert into pgqueue.task_live (
				namespace, id, name, queue, priority, max_attempts, run_after, scheduled_at, created_at, status, attempt, lease_number,
				started_at, finished_at, cancel_requested_at, result, progress, waits_for, also_waits_for, lock_key, active_key, payload,
				metadata, resource_keys, grouped, policy, generation, superseded_by, large_group, crash_limit, fairness_key,
				failure_task_id, has_run, earlier_failures, backoff_until,
				sequence_key, sequence_number,
				expires_at, expired, replaced_by, requested_at, signal_generation,
				lane, lease_id, worker, claimable, counted)
			select t.namespace, t.id, t.name, t.queue, t.priority, t.max_attempts, t.run_after, t.scheduled_at,
				t.created_at, t.status, t.attempt, t.lease_number, t.started_at, t.finished_at,
				t.cancel_requested_at, t.result, t.progress, t.waits_for, t.also_waits_for, t.lock_key,
				t.active_key, t.payload, t.metadata, t.resource_keys, t.grouped, t.policy, t.generation,
				t.superseded_by, t.large_group, t.crash_limit, t.fairness_key,
				t.failure_task_id, t.has_run, t.earlier_failures, t.backoff_until,
				t.sequence_key, t.sequence_number,
				t.expires_at, t.expired, t.replaced_by, t.requested_at, t.signal_generation,
				pgqueue._lane(t.fairness_key, false), coalesce(t.lease_id, pgqueue._no_lease()), t.worker, false, true
			from pgqueue.task_history t
			where t.namespace = p_namespace and t.ctid = any (p_archived_ctids)` -}}
{{- $delete := `delete from pgqueue.task_history t
			where t.namespace = p_namespace and t.ctid = any (p_archived_ctids)
			returning t.queue, t.name, t.status` -}}
{{- $count := `select v_tallies || array_agg(pgqueue._new_tally(g.queue, g.name, g.status, -g.tasks, true, null, null, null, null))
		into v_tallies
		from (select m.queue, m.name, m.status, count(*)::integer as tasks from moved m group by m.queue, m.name, m.status) g` -}}
-- Prepares finished tasks, which the caller has locked, for a change of their status.
-- p_live_ids: tasks in task_live, or null. If an outcome is not counted in the statistics yet, this appends it to count_log before the
-- caller overwrites it.
-- p_archived_ctids: rows of task_history, or null. They move back to task_live, for the reasons and in the order that _archive gives.
create or replace function pgqueue._reopen_locked(p_namespace text, p_live_ids uuid[], p_archived_ctids tid[])
returns void
language plpgsql
volatile
{{ template "hot profile" }}
as $$
declare
	v_tallies pgqueue._tally[];
	v_ctids tid[];
begin
	if p_live_ids is not null then
		select array_agg(t.row_id), array_agg(t.tally) into v_ctids, v_tallies
		from unnest(p_live_ids) i (id)
		cross join lateral (
			select o.ctid as row_id, o.counted, pgqueue._new_tally(o.queue, o.name, o.status, 0, o.counted, o.created_at, o.finished_at,
				o.run_after, pgqueue._timed_start(o.status, o.lease_id, o.started_at)) as tally
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = i.id
			limit 1
		) t
		where t.counted is not true;
	end if;
	if v_ctids is not null then
		update pgqueue.task_live t set counted = true where t.namespace = p_namespace and t.ctid = any (v_ctids);
	end if;
	if p_archived_ctids is not null and pgqueue._distributed() then
		{{ $insert }};
		with moved as (
			{{ $delete }}
		)
		{{ $count }};
	elsif p_archived_ctids is not null then
		with moved as (
			{{ $delete }}
		), reopened as (
			{{ $insert }}
				and (select count(*) from moved) > 0
		)
		{{ $count }};
	end if;
	perform pgqueue._log_tallies(p_namespace, v_tallies);
end
$$;
