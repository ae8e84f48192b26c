-- This migration adds tools for operators: pausing a task type or fairness key, copying a task with edits, and changing tasks in bulk.

create table pgqueue.pause (
	namespace text collate "C" not null,
	key text collate "C" not null,
	kind text collate "C" not null,
	paused_at timestamptz not null,
	primary key (namespace, key, kind)
) with (vacuum_truncate = off);
comment on table pgqueue.pause is 'The task types and fairness keys whose tasks may not start. Write it with pause_tasks and resume_tasks.';
comment on column pgqueue.pause.kind is 'What the column key holds: ''type'' for a task type, or ''fairness'' for a fairness key.';

comment on column pgqueue.task_view.waits_for is
'The first thing that blocks the task, apart from its due time; null for none. "task ID": an older task with the same active key. "member ID": a required group member that did not succeed. "group ID open": the group is not sealed yet. "group ID success", "group ID end": the group''s members must succeed, or finish. "sequence K": an earlier task with sequence key K. "key K": the limits of resource key K. "pause type NAME", "pause fairness KEY": a paused task type or fairness key.';
comment on column pgqueue.task_summary.waits_for is
'The first thing that blocks the task, apart from its due time; null for none. "task ID": an older task with the same active key. "member ID": a required group member that did not succeed. "group ID open": the group is not sealed yet. "group ID success", "group ID end": the group''s members must succeed, or finish. "sequence K": an earlier task with sequence key K. "key K": the limits of resource key K. "pause type NAME", "pause fairness KEY": a paused task type or fairness key.';

alter table pgqueue.chore add column pause_position uuid, add column pause_hash bigint, add column pause_rescan_at timestamptz;
comment on column pgqueue.chore.pause_position is
'The ID of the last task that _sweep_pauses has checked in its current scan of task_live; null if no scan is in progress.';
comment on column pgqueue.chore.pause_hash is
'A hash of the namespace''s rows in pause when _sweep_pauses began its current scan. A different hash triggers another scan.';
comment on column pgqueue.chore.pause_rescan_at is
'When _sweep_pauses starts another scan even if the pauses have not changed, to find tasks that it missed.';

create table pgqueue.task_copy (
	namespace text collate "C" not null,
	original_id uuid not null,
	request_hash bytea not null,
	copy_id uuid not null,
	copied_at timestamptz not null,
	primary key (namespace, original_id, request_hash)
) with (vacuum_truncate = off);
create index task_copy_copy_idx on pgqueue.task_copy (namespace, copy_id) where copy_id <> '00000000-0000-0000-0000-000000000000';
comment on table pgqueue.task_copy is 'Links a task to the copies that copy_task made of it. A row is deleted with its original.';
comment on column pgqueue.task_copy.request_hash is
'A hash of the changes requested from copy_task, so that a repeated call returns the same copy.';

create type pgqueue.repair_outcome as enum ('CHANGED', 'UNCHANGED', 'SKIPPED');
comment on type pgqueue.repair_outcome is
'What a bulk repair (change_tasks or time_out_signals) did to a task. CHANGED: the task was changed. UNCHANGED: the task already had the requested values. SKIPPED: the task could not be changed; see repair_result.reason.';

create type pgqueue.repair_result as (
	task_id uuid,
	outcome pgqueue.repair_outcome,
	reason text,
	status pgqueue.task_status
);
comment on type pgqueue.repair_result is 'The result of change_tasks or time_out_signals for one task.
Never null: task_id, outcome.';
comment on column pgqueue.repair_result.task_id is 'The task.';
comment on column pgqueue.repair_result.outcome is 'Whether it was changed.';
comment on column pgqueue.repair_result.reason is
'Why the task was skipped. unknown: it does not exist. running, finished: its status does not allow the change. locked: another transaction has locked it, so try again. suspended: it sleeps or waits for a signal or children. expiry: it would expire before the new start time. attempts: the new attempt limit does not exceed the attempts used. not waiting: it is not waiting for the signal.';
comment on column pgqueue.repair_result.status is 'The task''s status; null if the task does not exist.';

create type pgqueue.task_pause as (
	queue text,
	task_name text,
	fairness_key text,
	paused_at timestamptz,
	waiting bigint
);
comment on type pgqueue.task_pause is 'A paused queue, task type or fairness key; see list_pauses.
Never null: paused_at, waiting.';
comment on column pgqueue.task_pause.queue is 'The paused queue, or null.';
comment on column pgqueue.task_pause.task_name is 'The paused task type, or null.';
comment on column pgqueue.task_pause.fairness_key is 'The paused fairness key, or null.';
comment on column pgqueue.task_pause.paused_at is 'When it was paused.';
comment on column pgqueue.task_pause.waiting is
'How many tasks are marked as blocked by this pause (see task_view.waits_for), counted up to 10,000. Always 0 for a paused queue.';

create type pgqueue.copy_link as (
	original_id uuid,
	copy_id uuid,
	copied_at timestamptz
);
comment on type pgqueue.copy_link is 'A task and a copy of it; see list_copies.
Never null: original_id, copy_id, copied_at.';
comment on column pgqueue.copy_link.original_id is 'The task that was copied.';
comment on column pgqueue.copy_link.copy_id is 'The copy, which may have been pruned.';
comment on column pgqueue.copy_link.copied_at is 'When the copy was made.';

create type pgqueue.exported_task as (
	task_id uuid,
	request jsonb
);
comment on type pgqueue.exported_task is 'A task as a request that can be enqueued again; see export_tasks.
Never null: task_id, request.';
comment on column pgqueue.exported_task.task_id is 'The task.';
comment on column pgqueue.exported_task.request is 'Its payload and options, as an item of enqueue_many.';

create type pgqueue.sequence_position as (
	task_id uuid,
	sequence_key text,
	number bigint
);
comment on type pgqueue.sequence_position is 'The position of a task in its sequence; see list_sequence_positions.
Never null: task_id, sequence_key, number.';
comment on column pgqueue.sequence_position.task_id is 'The task.';
comment on column pgqueue.sequence_position.sequence_key is 'Its sequence key.';
comment on column pgqueue.sequence_position.number is 'Tasks of one sequence run in ascending order of this number.';

create type pgqueue.signal_explanation as (
	differs boolean,
	awaited text[],
	timed_out boolean
);
comment on type pgqueue.signal_explanation is 'Why a signal may not have had the intended effect; see explain_signal.
Never null: differs, awaited, timed_out.';
comment on column pgqueue.signal_explanation.differs is 'Whether the task already has a signal with this name but a different value.';
comment on column pgqueue.signal_explanation.awaited is 'The names of the signals that the task is still waiting for.';
comment on column pgqueue.signal_explanation.timed_out is 'Whether await_signal reached its deadline without this signal.';

-- Replace unclear comments from the released migrations, which cannot be edited.
comment on type pgqueue.signal_disposition is
'The outcome of send_signal. SENT: the signal was stored. DUPLICATE: the task already has a signal with this name, which is kept. TOO_LATE: the wait has timed out or the task has succeeded. NOT_FOUND: no task has the given ID or holds the given active key.';
comment on column pgqueue.counters.timed_total is
'Finished tasks that had started. Divide waited_seconds_total or ran_seconds_total by this count to get a mean.';
comment on column pgqueue.counters.waited_seconds_total is
'The total time from the due time to the start of the last attempt, over the tasks in timed_total.';
comment on column pgqueue.counters.ran_seconds_total is 'The total run time of the last attempt, over the tasks in timed_total.';
comment on column pgqueue.fairness_stat.blocked is
'How many of the tasks counted in ready wait for something other than a worker, such as a resource key.';
comment on column pgqueue.graph_node.members is 'The tasks that this task depends on, limited to those that group_graph returned.';
comment on column pgqueue.graph_node.truncated is 'True if group_graph omitted some of this task''s dependencies or dependents.';
comment on column pgqueue.graph_node.name is
'The task type; null if the task was deleted without its outcome being recorded, for example by a manual DELETE.';
comment on column pgqueue.graph_node.status is
'The task''s status; null if the task was deleted without its outcome being recorded, for example by a manual DELETE.';
comment on type pgqueue.member_result is
'The outcome of a group member; see group_results. name and status are null if the task was deleted without its outcome being recorded, for example by a manual DELETE.
Never null: task_id.';
comment on column pgqueue.reaped.discarded is
'Tasks that became DISCARDED, for example because they were cancelled or a newer task replaces them (on_duplicate LATEST).';
comment on column pgqueue.receipt.conflicting_task_id is
'If error_code is PQ001 or PQ002, the task that the request''s window key refers to.';
comment on column pgqueue.receipt.conflicting_holder_id is
'If error_code is PQ002, the pending task that holds the request''s active key.';
comment on column pgqueue.saved_step.result is 'The stored result. If the step was already saved, this is the earlier result.';
comment on type pgqueue.scope_declaration is
'The limits declared directly on a resource key or on a class of keys such as tenant:*, without inherited limits; see get_scope.';
comment on column pgqueue.task_checkpoint.generation is
'A UUID that changes only when the task restarts without its saved steps. A step''s idempotency key is the version 5 UUID of this UUID and the step''s name.';
comment on column pgqueue.task_checkpoint.steps is 'An object that maps the name of each step to its kind, state and result.';
comment on column pgqueue.task_explanation.waits_for is
'Everything that blocks the task, in the format of task_view.waits_for, which shows only the first reason.';
comment on column pgqueue.task_explanation.superseded_by is
'The newer task, enqueued with on_duplicate LATEST, in favor of which this task was discarded. Retrying this task would run an outdated payload.';
comment on column pgqueue.task_view.lease_expires_at is 'When the lease in lease_id expires; null if it is closed.';
comment on column pgqueue.waiting_count.blocked is
'Tasks that wait for something other than a worker, such as a resource key, a group or an older task. These can also count as retrying or scheduled. Tasks that sleep or wait for a signal count only as blocked.';
comment on column pgqueue.worker_session.lost_at is
'When the lease expired, if reap_lost has closed the session; null for an open session.';
comment on type pgqueue._tally is
'A change to add to task_count and statistic. kept is the change in the number of archived tasks. The entry counts a task''s creation if created_at is set, and its outcome if finished_at is set.';
comment on table pgqueue.count_log is
'Changes that maintenance has yet to add to task_count and statistic. Other functions only insert rows here, so they never wait for each other to update a counter.';
comment on table pgqueue.group_check is
'Group updates that were deferred to maintenance. A task can have many rows, so writers never wait for each other.';
comment on column pgqueue.group_check.as_member is
'If true, maintenance records the task''s outcome in the groups that it is a member of. If false, maintenance checks whether the group that the task waits for has finished.';
comment on table pgqueue.group_member is
'The members (task_id) of each group. group_id is the ID of the task that waits for the group, except for child tasks (see parent_id). The rows are deleted together with the waiting task.';
comment on column pgqueue.group_member.state is
'PENDING, SUCCEEDED, FAILED (finished with any status but SUCCESSFUL) or UNTRACKED. UNTRACKED means that the task existed before it joined the group, and that maintenance has not set task.grouped yet.';
comment on column pgqueue.group_member.status is
'The member''s final status. It is copied from the task when the task is deleted, as are name, result and error.';
comment on column pgqueue.lease.expires_at is 'When the lease expires unless a heartbeat renews it; null if the session is closed.';
comment on column pgqueue.lease.lost_at is
'When the lease expired, for a session that was closed after its expiry. Null if the worker closed the session in time.';
comment on column pgqueue.lease.details is 'The worker''s description of itself, as passed to open_lease, for display.';
comment on column pgqueue.lease.suspects is
'The tasks with a task.crash_limit that were started under this lease. Only those that are still RUNNING count toward that limit.';
comment on column pgqueue.lease.stuck_task_ids is
'The tasks that the worker passed to its last call of report_stuck. They may have ended since.';
comment on table pgqueue.queue is
'The state of queues that are paused or that idle workers wait for. Other queues need no row. The row named * is for workers that wait for tasks in any queue.';
comment on column pgqueue.queue.idle_until is 'The time until which an idle worker may be waiting for tasks in this queue.';
comment on column pgqueue.queue.waiting_until is
'The time until which an enqueue sends a notification for this queue. It equals idle_until, but is null while a worker polls the queue every few milliseconds, which makes notifications unnecessary.';
comment on table pgqueue.resource_key is
'The usage of each resource key. Claims insert missing rows. A transaction must lock a key''s row before it starts tasks with that key.';
comment on column pgqueue.resource_key.holders is
'The tasks that may be using the key''s capacity. Only those that are currently RUNNING count, so a task frees its slot as soon as its status changes, without an update of this row.';
comment on column pgqueue.resource_key.first_id is
'A long-waiting task with several resource keys, for which one slot of this key is reserved so that other tasks cannot starve it. The reservation ends at first_until; see _reserve_slots.';
comment on column pgqueue.resource_key.fence is 'The fencing token of the task that last started with this key; see claimed_task.fence.';
comment on table pgqueue.resource_start is
'Counts task starts for resource keys that have a rate limit. Each row covers one hundredth of the rate''s period (scope.per), and started_at is the end of that interval.';
comment on table pgqueue.retention is
'Overrides of how long finished tasks are kept. Write it with set_retention. A row applies to a task type (queue is empty), to a queue (task_name is empty) or to the whole namespace (both are empty).';
comment on column pgqueue.retention.retention is 'How long SUCCESSFUL tasks are kept; null if this row does not override it.';
comment on column pgqueue.retention.failed_retention is
'How long FAILED, LOST and DISCARDED tasks are kept; null if this row does not override it.';
comment on table pgqueue.role_grant is
'The grants made by grant_producer, grant_worker, grant_reader and grant_admin. EXECUTE privileges determine which functions a role may call, and this table determines in which namespaces.';
comment on column pgqueue.role_grant.role_name is
'The role''s name. Its OID is not used, because OIDs differ on a server where a dump is restored.';
comment on table pgqueue.rotation is
'Cursors with which claims rotate among the lanes (see task.lane) of a queue and priority, so that fairness keys take turns. Concurrent claims use rows with different values of slot. Deleting a row only restarts its rotation.';
comment on column pgqueue.rotation.task_names_hash is
'A hash of the lease''s task types. Leases with different types find tasks in different lanes, so they need separate cursors: with a shared one, each could keep moving it past the other''s lanes.';
comment on column pgqueue.rotation.served is 'How many tasks have been claimed from the lane in its current turn.';
comment on column pgqueue.rotation.limited_task_id is
'The last task claimed, if it has resource keys. If that task turns out to be blocked by one of its keys, the lane''s turn ends.';
comment on table pgqueue.schedule is
'Schedules, which enqueue a task repeatedly; see declare_schedule. The type schedule_state describes the columns.';
comment on column pgqueue.schedule.due_at is
'When run_schedules next processes the schedule: at next_at, or later after an error. Null while the schedule is paused.';
comment on table pgqueue.scope is
'The declared limits of resource keys, and of classes of keys such as tenant:*. A limit that a key''s row does not set is inherited from its class. Write it with declare_scope and close_scope.';
comment on column pgqueue.scope.capacity is 'How many tasks with the key may run concurrently.';
comment on column pgqueue.scope.rate is 'How many tasks with the key may start in any period of length per.';
comment on column pgqueue.scope.closed_until is 'No task with the key starts before this time; see close_scope.';
comment on table pgqueue.signal is
'The signals sent to tasks, and the timeouts of waits for signals. A signal and its timeout have the same primary key, so only the first to be inserted takes effect, at any isolation level. Rows are never updated.';
comment on column pgqueue.signal.value is 'The signal''s value. SQL null, as opposed to JSON null, marks the row as a timeout.';
comment on table pgqueue.statistic is
'Task counts and latency histograms per period. The column seconds is the period''s length: a second, minute, hour or day. One-second periods are kept for two minutes, and the others for 30 days. failed includes LOST tasks. Each element of the histograms waited and ran is 1000 * count + bucket number; see _bucket.';
comment on table pgqueue.step is
'The saved steps, sleeps and waits of each task, since the task last restarted (see task.generation). A writer must hold a lock on the task.';
comment on column pgqueue.step.lease_number is 'The lease number of the run that saved the step or last waited in it.';
comment on table pgqueue.step_check is
'Tasks that maintenance must check, because a signal or step was written concurrently with the task''s snooze or deletion, which may not have seen it. A task is checked when it is no longer RUNNING.';
comment on column pgqueue.task.scheduled_at is
'The task''s logical time: the scheduled_at passed to enqueue, or else the requested start time. Null if the task was to start immediately. Unlike run_after, it is not changed by retries.';
comment on column pgqueue.task_live.scheduled_at is
'The task''s logical time: the scheduled_at passed to enqueue, or else the requested start time. Null if the task was to start immediately. Unlike run_after, it is not changed by retries.';
comment on column pgqueue.task.attempt is 'The number of attempts started, excluding runs that ended with snooze or hand_back.';
comment on column pgqueue.task_live.attempt is 'The number of attempts started, excluding runs that ended with snooze or hand_back.';
comment on column pgqueue.task.lease_number is
'Incremented by every claim, and whenever the task is reclaimed from an expired lease and becomes READY. A worker''s write must pass the current value.';
comment on column pgqueue.task_live.lease_number is
'Incremented by every claim, and whenever the task is reclaimed from an expired lease and becomes READY. A worker''s write must pass the current value.';
comment on column pgqueue.task.lease_id is
'The lease under which the task runs or last ran. In task_live, a finished task without a lease has the nil UUID instead of null, so that archiving can find every finished task through task_lease_idx.';
comment on column pgqueue.task_live.lease_id is
'The lease under which the task runs or last ran. In task_live, a finished task without a lease has the nil UUID instead of null, so that archiving can find every finished task through task_lease_idx.';
comment on column pgqueue.task.waits_for is
'The first reason why a READY task cannot be claimed, apart from its due time; see task_view.waits_for for the format. A settled task keeps its dependencies here, in case it is retried. Null for a RUNNING task.';
comment on column pgqueue.task_live.waits_for is
'The first reason why a READY task cannot be claimed, apart from its due time; see task_view.waits_for for the format. A settled task keeps its dependencies here, in case it is retried. Null for a RUNNING task.';
comment on column pgqueue.task.lock_key is
'The hash of the active key, as in unique_lock.key; null if the task was enqueued without an active key.';
comment on column pgqueue.task_live.lock_key is
'The hash of the active key, as in unique_lock.key; null if the task was enqueued without an active key.';
comment on column pgqueue.task.active_key is
'The active key as passed by the caller or selected from the payload. Null if the task has none, or if the key was computed as a hash of the payload (see _derived_key).';
comment on column pgqueue.task_live.active_key is
'The active key as passed by the caller or selected from the payload. Null if the task has none, or if the key was computed as a hash of the payload (see _derived_key).';
comment on column pgqueue.task.grouped is 'True if the task''s outcome must be recorded in group_member.';
comment on column pgqueue.task_live.grouped is 'True if the task''s outcome must be recorded in group_member.';
comment on column pgqueue.task.policy is
'The task''s backoff, max_backoff, timeout and lease in milliseconds, and other policy settings. Settings with their default value are omitted; null if that leaves none.';
comment on column pgqueue.task_live.policy is
'The task''s backoff, max_backoff, timeout and lease in milliseconds, and other policy settings. Settings with their default value are omitted; null if that leaves none.';
comment on column pgqueue.task.also_waits_for is
'Further reasons why the task cannot be claimed, after the first one in waits_for; null if there are none.';
comment on column pgqueue.task_live.also_waits_for is
'Further reasons why the task cannot be claimed, after the first one in waits_for; null if there are none.';
comment on column pgqueue.task.superseded_by is
'The newer task, enqueued with on_duplicate LATEST, in favor of which this task was discarded.';
comment on column pgqueue.task_live.superseded_by is
'The newer task, enqueued with on_duplicate LATEST, in favor of which this task was discarded.';
comment on column pgqueue.task.large_group is
'True if the task waits for a group of more than 10,000 members. Maintenance then checks whether the group has finished, so that recording a member''s outcome stays cheap.';
comment on column pgqueue.task_live.large_group is
'True if the task waits for a group of more than 10,000 members. Maintenance then checks whether the group has finished, so that recording a member''s outcome stays cheap.';
comment on column pgqueue.task.crash_limit is
'Set if the task''s worker crashed during the last attempt, which makes the task a suspect. The task runs only under a lease that runs at most this many suspects, including the task itself.';
comment on column pgqueue.task_live.crash_limit is
'Set if the task''s worker crashed during the last attempt, which makes the task a suspect. The task runs only under a lease that runs at most this many suspects, including the task itself.';
comment on column pgqueue.task.counted is
'How much of a task in task_live the statistics already include. Null: nothing. False: its creation. True: its creation and its current outcome.';
comment on column pgqueue.task_live.counted is
'How much of a task in task_live the statistics already include. Null: nothing. False: its creation. True: its creation and its current outcome.';
comment on column pgqueue.task.kept_for is
'Set in task_history to exclude the task from pruning after its retention has passed. It is the ID of a pending task that may still read this task''s result, or this task''s own ID if it halts a sequence.';
comment on column pgqueue.task_live.kept_for is
'Set in task_history to exclude the task from pruning after its retention has passed. It is the ID of a pending task that may still read this task''s result, or this task''s own ID if it halts a sequence.';
comment on column pgqueue.task.fairness_key is
'The task''s fairness key, or null. Within a queue and priority, claims rotate among the keys that have due tasks.';
comment on column pgqueue.task.lane is
'Divides task_claim_idx into ranges (lanes) within a queue and priority. ''u'': the task has no fairness key. ''k'' followed by the fairness key: the task has that key and is due. ''t'' (timer): the task has a fairness key and may not be due yet.';
comment on column pgqueue.task.generation is
'The UUID under which the task''s signals are stored, and from which its steps'' idempotency keys are derived. It changes when the task restarts without its saved steps, or an enqueue with on_duplicate LATEST replaces its payload. Null means the task''s ID.';
comment on column pgqueue.task.suspended_in is
'The lease number of the run in which the handler last began to sleep or wait. If it equals lease_number and the task is READY, the task is suspended: it sleeps, or waits for a signal or children, until run_after at the latest.';
comment on table pgqueue.task_count is
'Running totals per queue, task type and status. kept is the number of rows in task_history. finished is the number of outcomes so far, and timed the number of those whose task had started. waited and ran are the total wait and run times of those tasks, in seconds.';
comment on table pgqueue.task_history is 'Archived tasks, which stay here until they are pruned or retried. task_count.kept counts them.';
comment on column pgqueue.task_type.fairness_key is 'The default fairness key: a literal key, or a template such as tenant:{$.tenant_id}.';
comment on table pgqueue.unique_lock is
'Active keys. The primary key guarantees that each key has at most one holder. A row whose task is settled or deleted is stale: the key is free, and the next enqueue with that key reuses the row.';
comment on column pgqueue.unique_lock.task_id is
'The task that holds the key. There is no foreign key, so that pruning tasks need not check this table. A deleted task counts as settled.';
comment on column pgqueue.unique_lock.beside is
'Other pending tasks with this key, such as one that an operator retried while the holder was pending, or a running task that the holder superseded. When the holder ends, the first of them that is still pending gets the key.';
comment on column pgqueue.unique_window.task_status is 'The task''s final status, copied here when the task is deleted.';

{{ .functions }}
