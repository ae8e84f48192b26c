-- Descriptions of the public types, views and their columns. docs/sql.md and the doc comments in gen are generated from them.

comment on type pgqueue.activity is
'Throughput and latency in one time bucket; see queue_activity. Percentiles cover the tasks that finished in it.
Never null: created, successful, unsuccessful.';
comment on column pgqueue.activity.queue is 'The queue; null for all queues.';
comment on column pgqueue.activity.task_name is 'The task type; null for all types.';
comment on column pgqueue.activity.at is 'The start of the bucket; null for the whole period.';
comment on column pgqueue.activity.created is 'Tasks created.';
comment on column pgqueue.activity.successful is 'Tasks that finished as SUCCESSFUL.';
comment on column pgqueue.activity.unsuccessful is 'Tasks that finished as FAILED, LOST or DISCARDED.';
comment on column pgqueue.activity.waited_p50 is 'Median wait time, from the due time to the start of the last attempt.';
comment on column pgqueue.activity.waited_p95 is '95th percentile of wait time.';
comment on column pgqueue.activity.waited_p99 is '99th percentile of wait time.';
comment on column pgqueue.activity.ran_p50 is 'Median run time of the last attempt.';
comment on column pgqueue.activity.ran_p95 is '95th percentile of run time.';
comment on column pgqueue.activity.ran_p99 is '99th percentile of run time.';

comment on type pgqueue.adoption is
'The result of adopt_pending for one task that had no key.
Never null: task_id, adopted.';
comment on column pgqueue.adoption.task_id is 'The task ID.';
comment on column pgqueue.adoption.active_key is 'The key selected from the payload.';
comment on column pgqueue.adoption.adopted is 'Whether the task now holds the key.';
comment on column pgqueue.adoption.holder_id is 'The other pending task that holds the key.';
comment on column pgqueue.adoption.error is 'Why the payload yields no key.';

comment on column pgqueue.attempt.namespace is 'The namespace.';
comment on column pgqueue.attempt.task_id is 'The task ID.';
comment on column pgqueue.attempt.lease_number is 'Identifies one run of the task, and increases with each claim of it.';
comment on column pgqueue.attempt.attempt is 'The attempt number, from 1.';
comment on column pgqueue.attempt.outcome is 'How the attempt ended.';
comment on column pgqueue.attempt.worker is 'The worker that ran the attempt.';
comment on column pgqueue.attempt.started_at is 'When the attempt started.';
comment on column pgqueue.attempt.finished_at is 'When the attempt ended.';
comment on column pgqueue.attempt.error is 'The error message.';
comment on column pgqueue.attempt.error_type is 'The error class, if the worker reported one.';
comment on column pgqueue.attempt.error_trace is 'The stack trace, if the worker reported one.';

comment on type pgqueue.attempt_outcome is
'How an unsuccessful attempt ended. FAILED: the worker reported an error. LOST: its lease expired. DISCARDED: the handler or a cancellation ended the task permanently.';

comment on table pgqueue.chore is
'Internal state of a namespace''s periodic maintenance jobs. The session that locks a row runs that job.';
comment on column pgqueue.chore.namespace is 'The namespace.';
comment on column pgqueue.chore.name is 'The job name.';
comment on column pgqueue.chore.due_at is 'When the job is next due.';
comment on column pgqueue.chore.position is 'The task or key after which an incremental job resumes; null to start from the beginning.';
comment on column pgqueue.chore.group_position is 'Where wake_step resumes its search for manually deleted group members.';

comment on type pgqueue.claimed_task is
'A task returned by claim. The worker reports the outcome with id and lease_number.
Never null: id, name, queue, payload, priority, attempt, max_attempts, lease_number, run_after, created_at, claimed_at.';
comment on column pgqueue.claimed_task.id is 'The task ID.';
comment on column pgqueue.claimed_task.name is 'The task type.';
comment on column pgqueue.claimed_task.queue is 'The queue name.';
comment on column pgqueue.claimed_task.payload is 'The task''s input.';
comment on column pgqueue.claimed_task.metadata is 'The metadata passed to enqueue.';
comment on column pgqueue.claimed_task.resource_keys is 'The keys whose concurrency and rate limits apply to the task.';
comment on column pgqueue.claimed_task.priority is 'From -100 to 100; higher runs first.';
comment on column pgqueue.claimed_task.attempt is 'The number of this attempt, from 1.';
comment on column pgqueue.claimed_task.max_attempts is 'The attempt limit.';
comment on column pgqueue.claimed_task.lease_number is 'Identifies one run of the task, and increases with each claim of it.';
comment on column pgqueue.claimed_task.timeout is 'The time limit for this attempt; null for none.';
comment on column pgqueue.claimed_task.run_after is 'When the task is due.';
comment on column pgqueue.claimed_task.scheduled_at is 'The task''s logical time, such as the scheduled time of a cron run.';
comment on column pgqueue.claimed_task.created_at is 'When the task was enqueued.';
comment on column pgqueue.claimed_task.claimed_at is 'When the task was claimed.';
comment on column pgqueue.claimed_task.fence is 'A fencing token, higher than that of every earlier task that shares a resource key. External systems can use it to reject stale workers. Null without resource keys.';

comment on type pgqueue.disposition is
'What an enqueue did. CREATED: it inserted a new task. REUSED: it returned an existing task. REPLACED: it gave the new payload to an existing task that had not started (see on_duplicate).';

comment on type pgqueue.duplicate_match is
'Which key matched the existing task: the active key, the window key or both.';

comment on type pgqueue.error_group is
'Tasks that finished with the same error; see list_errors.
Never null: error, tasks, first_at, last_at, task_names, queues, last_task_id.';
comment on column pgqueue.error_group.error is 'The error message, with numbers and IDs replaced by #.';
comment on column pgqueue.error_group.tasks is 'The number of tasks.';
comment on column pgqueue.error_group.first_at is 'When the first task finished.';
comment on column pgqueue.error_group.last_at is 'When the last task finished.';
comment on column pgqueue.error_group.task_names is 'The affected task types.';
comment on column pgqueue.error_group.queues is 'The affected queues.';
comment on column pgqueue.error_group.last_task_id is 'The task that finished last.';

comment on type pgqueue.failure is
'The result of fail or fail_many.
Never null: task_id, result.';
comment on column pgqueue.failure.task_id is 'The task ID.';
comment on column pgqueue.failure.result is 'OK, or LEASE_LOST if nothing was changed.';
comment on column pgqueue.failure.status is 'READY if the task will be retried, FAILED if no attempts remain, or DISCARDED. Null after LEASE_LOST.';
comment on column pgqueue.failure.run_after is 'When a READY task''s next attempt is due. Null after LEASE_LOST.';

comment on type pgqueue.finding is
'The result of a diagnose check.
Never null: check_name, severity, description.';
comment on column pgqueue.finding.check_name is 'The check''s identifier.';
comment on column pgqueue.finding.severity is 'How serious the finding is.';
comment on column pgqueue.finding.namespace is 'The affected namespace; null for the whole database.';
comment on column pgqueue.finding.description is 'A human-readable description.';
comment on column pgqueue.finding.remedy is 'The suggested fix, with commands and settings in backticks; null if there is none.';

comment on type pgqueue.key_explanation is
'The result of explain_key for one key.
Never null: kind, held, explanation.';
comment on column pgqueue.key_explanation.kind is 'ACTIVE or WINDOW.';
comment on column pgqueue.key_explanation.task_id is 'The task that holds the key, or last held it.';
comment on column pgqueue.key_explanation.status is 'The task''s state.';
comment on column pgqueue.key_explanation.held is 'Whether an enqueue with this key would return task_id instead of a new task.';
comment on column pgqueue.key_explanation.since is 'When the task was accepted with the key.';
comment on column pgqueue.key_explanation.until is 'When the key expires; null if it has no expiry.';
comment on column pgqueue.key_explanation.worker is 'The worker that is running the task, or last ran it.';
comment on column pgqueue.key_explanation.explanation is 'A human-readable summary, including what would release the key.';

comment on type pgqueue.lease_renewal is
'The result of renew_lease.
Never null: renewed.';
comment on column pgqueue.lease_renewal.renewed is 'False if the lease no longer exists, in which case the worker has lost all its tasks.';
comment on column pgqueue.lease_renewal.expires_at is 'The new expiry time.';
comment on column pgqueue.lease_renewal.cancelled is 'Running tasks with a cancellation request.';

comment on type pgqueue.maintained is
'The result of maintain.
Never null: requeued, lost, discarded, tasks, windows, locks.';
comment on column pgqueue.maintained.requeued is 'Reclaimed tasks that became READY.';
comment on column pgqueue.maintained.lost is 'Reclaimed tasks that became LOST.';
comment on column pgqueue.maintained.discarded is 'Reclaimed tasks that became DISCARDED.';
comment on column pgqueue.maintained.tasks is 'Finished tasks deleted.';
comment on column pgqueue.maintained.windows is 'Expired windows deleted.';
comment on column pgqueue.maintained.locks is 'Stale active key rows deleted.';

comment on type pgqueue.member_result is
'The outcome of a group member; see group_results. name and status are null if the task was deleted without a record, for example manually.
Never null: task_id.';
comment on column pgqueue.member_result.task_id is 'The task ID.';
comment on column pgqueue.member_result.name is 'The task type.';
comment on column pgqueue.member_result.status is 'The task''s state.';
comment on column pgqueue.member_result.result is 'The result passed to complete; null for none.';
comment on column pgqueue.member_result.error is 'The last error of a task that is not SUCCESSFUL; null for none.';

comment on view pgqueue.metrics is
'One row per queue for metrics exporters. namespace and queue are labels, and the other columns are gauges. It scans every task, so scrape it about once a minute. For fast or frequent checks, use pgqueue.diagnose().';
comment on column pgqueue.metrics.namespace is 'The namespace.';
comment on column pgqueue.metrics.queue is 'The queue name.';
comment on column pgqueue.metrics.ready_tasks is 'READY tasks that are due, including blocked ones.';
comment on column pgqueue.metrics.kept_back_tasks is 'Due tasks blocked by a resource key.';
comment on column pgqueue.metrics.scheduled_tasks is 'READY tasks that are not yet due.';
comment on column pgqueue.metrics.running_tasks is 'RUNNING tasks.';
comment on column pgqueue.metrics.successful_tasks is 'SUCCESSFUL tasks not yet pruned.';
comment on column pgqueue.metrics.failed_tasks is 'FAILED tasks not yet pruned.';
comment on column pgqueue.metrics.lost_tasks is 'LOST tasks not yet pruned.';
comment on column pgqueue.metrics.discarded_tasks is 'DISCARDED tasks not yet pruned.';
comment on column pgqueue.metrics.settled_last_minute is 'Tasks that finished in the last minute.';
comment on column pgqueue.metrics.failed_last_minute is 'Tasks that became FAILED or LOST in the last minute.';
comment on column pgqueue.metrics.oldest_ready_seconds is 'How long the oldest claimable task has been due, or 0. Blocked tasks are excluded, because more workers would not help them.';
comment on column pgqueue.metrics.paused is '1 if the queue is paused, otherwise 0.';
comment on column pgqueue.metrics.workers is 'Live worker sessions in the namespace; the same for all its queues.';
comment on column pgqueue.metrics.expired_leases is 'Expired worker sessions in the namespace that have not been reaped; the same for all its queues.';

comment on type pgqueue.open_window is
'An open window key; see list_windows.
Never null: task_name, window_key, task_id, accepted_at, expires_at.';
comment on column pgqueue.open_window.task_name is 'The task type.';
comment on column pgqueue.open_window.window_key is 'The window key.';
comment on column pgqueue.open_window.task_id is 'The task ID.';
comment on column pgqueue.open_window.status is 'The task''s state; null if it was pruned.';
comment on column pgqueue.open_window.accepted_at is 'When the request was first accepted.';
comment on column pgqueue.open_window.expires_at is 'When the window expires.';

comment on type pgqueue.prunable is
'Tasks of one type and state that prune would delete; see preview_prune.
Never null: task_name, status, tasks.';
comment on column pgqueue.prunable.task_name is 'The task type.';
comment on column pgqueue.prunable.status is 'The task''s state.';
comment on column pgqueue.prunable.tasks is 'The number of tasks.';

comment on type pgqueue.pruned is
'The result of prune.
Never null: tasks, windows, locks.';
comment on column pgqueue.pruned.tasks is 'Finished tasks deleted.';
comment on column pgqueue.pruned.windows is 'Expired windows deleted.';
comment on column pgqueue.pruned.locks is 'Stale active key rows deleted.';
comment on column pgqueue.pruned.last_id is 'The last task deleted, or null. The next batch can start after it.';

comment on type pgqueue.queue_stat is
'Task counts for one queue; see queue_stats.
Never null: queue, ready, scheduled, running, successful, failed, lost, discarded, paused.';
comment on column pgqueue.queue_stat.queue is 'The queue name.';
comment on column pgqueue.queue_stat.ready is 'READY tasks that are due, including blocked ones.';
comment on column pgqueue.queue_stat.scheduled is 'READY tasks that are not yet due.';
comment on column pgqueue.queue_stat.running is 'RUNNING tasks.';
comment on column pgqueue.queue_stat.successful is 'SUCCESSFUL tasks not yet pruned.';
comment on column pgqueue.queue_stat.failed is 'FAILED tasks not yet pruned.';
comment on column pgqueue.queue_stat.lost is 'LOST tasks not yet pruned.';
comment on column pgqueue.queue_stat.discarded is 'DISCARDED tasks not yet pruned.';
comment on column pgqueue.queue_stat.oldest_ready_at is 'The earliest due time among tasks that wait only for a worker.';
comment on column pgqueue.queue_stat.paused is 'Whether the queue is paused.';

comment on type pgqueue.reaped is
'The result of reap_lost.
Never null: requeued, lost, discarded.';
comment on column pgqueue.reaped.requeued is 'Tasks that became READY.';
comment on column pgqueue.reaped.lost is 'Tasks that became LOST.';
comment on column pgqueue.reaped.discarded is 'Tasks that became DISCARDED because they were cancelled or superseded.';

comment on type pgqueue.receipt is
'The result of an enqueue. It describes the stored task, which can differ from the request. If the task was pruned, the columns from queue to created_at are null. If the request was rejected, only ordinal and the error columns are set.
Never null: ordinal.';
comment on column pgqueue.receipt.ordinal is 'The item''s 1-based position in its batch; 1 for a single enqueue.';
comment on column pgqueue.receipt.task_id is 'The task ID.';
comment on column pgqueue.receipt.disposition is 'Whether the task was created, reused or replaced.';
comment on column pgqueue.receipt.duplicate_match is 'Which key matched an existing task.';
comment on column pgqueue.receipt.policy_drift is 'True if the window key matched but the request had a different policy (max_attempts, backoff, timeout, lease). The task keeps its own.';
comment on column pgqueue.receipt.queue is 'The queue name.';
comment on column pgqueue.receipt.status is 'The task''s state.';
comment on column pgqueue.receipt.priority is 'From -100 to 100; higher runs first.';
comment on column pgqueue.receipt.run_after is 'When the task is due.';
comment on column pgqueue.receipt.attempt is 'The number of attempts started.';
comment on column pgqueue.receipt.created_at is 'When the task was enqueued.';
comment on column pgqueue.receipt.error_code is 'The SQLSTATE of the rejection; null if the request was accepted.';
comment on column pgqueue.receipt.error_message is 'The error message.';
comment on column pgqueue.receipt.error_detail is 'Machine-readable details, as an object whose fields depend on error_code.';
comment on column pgqueue.receipt.conflicting_task_id is 'For PQ001 and PQ002, the task that the window key refers to.';
comment on column pgqueue.receipt.conflicting_holder_id is 'For PQ002, the pending task that holds the active key.';

comment on type pgqueue.retention_rule is
'A retention setting; see list_retention. The first row has no task_name or queue, and holds the namespace''s defaults.';
comment on column pgqueue.retention_rule.task_name is 'The task type that the rule applies to, if any.';
comment on column pgqueue.retention_rule.queue is 'The queue that the rule applies to, if any.';
comment on column pgqueue.retention_rule.retention is 'How long SUCCESSFUL tasks are kept; null if inherited.';
comment on column pgqueue.retention_rule.failed_retention is 'How long FAILED, LOST and DISCARDED tasks are kept; null if inherited.';

comment on type pgqueue.retried is
'The result of retry.
Never null: task_id, waiting_tasks.';
comment on column pgqueue.retried.task_id is 'The task ID.';
comment on column pgqueue.retried.holds_key is 'Whether the task holds its active key; null if it has none.';
comment on column pgqueue.retried.key_holder_id is 'The newer task that holds the key. Both tasks will run.';
comment on column pgqueue.retried.waiting_tasks is 'The number of tasks that wait for this one as a group member. Tasks that have already started do not run again.';

comment on type pgqueue.role_kind is
'A set of privileges. PRODUCER: enqueue tasks. WORKER: run tasks and maintenance. READER: inspect the queue. ADMIN: all of these, plus the operator and setup functions.';

comment on type pgqueue.schedule_state is
'A schedule''s definition and current state; see declare_schedule.
Never null: name, task, paused, next_at, errors.';
comment on column pgqueue.schedule_state.name is 'The schedule name.';
comment on column pgqueue.schedule_state.owner is 'The application that declared it, if any.';
comment on column pgqueue.schedule_state.task is 'The task to enqueue, as an enqueue_many item.';
comment on column pgqueue.schedule_state.cron is 'The cron expression; null for an interval schedule.';
comment on column pgqueue.schedule_state.zone is 'The time zone of the cron expression.';
comment on column pgqueue.schedule_state.every is 'The interval; null for a cron schedule.';
comment on column pgqueue.schedule_state.catch_up is 'How far back missed runs are enqueued; null for only the latest.';
comment on column pgqueue.schedule_state.paused is 'Whether the schedule is paused.';
comment on column pgqueue.schedule_state.next_at is 'The next run time. A past time has not been enqueued yet.';
comment on column pgqueue.schedule_state.last_at is 'The scheduled time of the last enqueued run.';
comment on column pgqueue.schedule_state.last_task_id is 'The task of the last run.';
comment on column pgqueue.schedule_state.last_disposition is 'REUSED if the last run was skipped because last_task_id already held the key.';
comment on column pgqueue.schedule_state.error is 'Why the last attempt to enqueue the next run failed; null if it did not.';
comment on column pgqueue.schedule_state.errors is 'The number of consecutive enqueue failures.';

comment on type pgqueue.scope_state is
'The limits and usage of a resource key, or of a class such as tenant:*.
Never null: key, capacity, waiting, holders.';
comment on column pgqueue.scope_state.key is 'The resource key or class.';
comment on column pgqueue.scope_state.capacity is 'The concurrency limit.';
comment on column pgqueue.scope_state.rate is 'The maximum number of starts in any period of length per; null for no rate limit.';
comment on column pgqueue.scope_state.per is 'The period of the rate limit.';
comment on column pgqueue.scope_state.running is 'The number of running tasks with the key; null for a class.';
comment on column pgqueue.scope_state.waiting is 'The number of due tasks blocked by the key.';
comment on column pgqueue.scope_state.opens_at is 'When the next task can start, if the key is closed or rate limited; otherwise null.';
comment on column pgqueue.scope_state.holders is 'The running tasks, as an array of objects with id, name, worker and started_at.';

comment on type pgqueue.settled_task is
'The outcome of a finished task; see list_settled.
Never null: task_id.';
comment on column pgqueue.settled_task.task_id is 'The task ID.';
comment on column pgqueue.settled_task.status is 'The final state; null if the task does not exist.';
comment on column pgqueue.settled_task.result is 'The result passed to complete; null for none.';
comment on column pgqueue.settled_task.error is 'The last attempt''s error message, unless the task is SUCCESSFUL.';
comment on column pgqueue.settled_task.error_type is 'The class of that error.';

comment on type pgqueue.severity is
'The severity of a finding. OK: no problem. UNKNOWN: the check could not run. WARNING: performance or disk usage is affected, or soon will be. CRITICAL: tasks are not running, or data is inconsistent.';

comment on column pgqueue.stuck_handler.namespace is 'The namespace.';
comment on column pgqueue.stuck_handler.task_id is 'The task ID.';
comment on column pgqueue.stuck_handler.task_name is 'The task type.';
comment on column pgqueue.stuck_handler.queue is 'The queue name.';
comment on column pgqueue.stuck_handler.worker is 'The worker that is running the task, or last ran it.';

comment on column pgqueue.task_explanation.task_id is 'The task ID.';

comment on type pgqueue.task_page is
'A page of find_tasks results.
Never null: task_ids.';
comment on column pgqueue.task_page.task_ids is 'The matching tasks, newest first.';
comment on column pgqueue.task_page.next_id is 'The cursor for the next call; null at the end. It can be set even if the page is empty.';

comment on type pgqueue.task_result is
'A task''s status and result; see get_result.
Never null: task_id, status, attempt, max_attempts, run_after, created_at.';
comment on column pgqueue.task_result.task_id is 'The task ID.';
comment on column pgqueue.task_result.status is 'The task''s state.';
comment on column pgqueue.task_result.result is 'The result passed to complete; null for none.';
comment on column pgqueue.task_result.progress is 'The last value passed to set_progress.';
comment on column pgqueue.task_result.attempt is 'The number of attempts started.';
comment on column pgqueue.task_result.max_attempts is 'The attempt limit.';
comment on column pgqueue.task_result.worker is 'The worker that is running the task, or last ran it.';
comment on column pgqueue.task_result.last_error is 'The error of the latest unsuccessful attempt, even if a later attempt succeeded.';
comment on column pgqueue.task_result.last_error_type is 'The class of that error.';
comment on column pgqueue.task_result.last_error_trace is 'The stack trace of that error.';
comment on column pgqueue.task_result.run_after is 'When the task is due.';
comment on column pgqueue.task_result.created_at is 'When the task was enqueued.';
comment on column pgqueue.task_result.started_at is 'When the last attempt started.';
comment on column pgqueue.task_result.finished_at is 'When the task finished; null while it is pending.';

comment on type pgqueue.task_status is
'The state of a task. READY: waiting, scheduled or in retry backoff. RUNNING: claimed under a lease. SUCCESSFUL, FAILED, LOST and DISCARDED tasks are finished (settled) and hold no active key.';

comment on type pgqueue.task_summary is
'A summary of a task; see list_tasks.
Never null: id, name, queue, status, priority, attempt, max_attempts, run_after, created_at, payload_start.';
comment on column pgqueue.task_summary.id is 'The task ID.';
comment on column pgqueue.task_summary.name is 'The task type.';
comment on column pgqueue.task_summary.queue is 'The queue name.';
comment on column pgqueue.task_summary.status is 'The task''s state.';
comment on column pgqueue.task_summary.waits_for is 'The first thing that blocks the task, apart from its due time: task ID, member ID, group ID open, group ID success, group ID end or key K. Null for none.';
comment on column pgqueue.task_summary.priority is 'From -100 to 100; higher runs first.';
comment on column pgqueue.task_summary.attempt is 'The number of attempts started.';
comment on column pgqueue.task_summary.max_attempts is 'The attempt limit.';
comment on column pgqueue.task_summary.run_after is 'When the task is due.';
comment on column pgqueue.task_summary.created_at is 'When the task was enqueued.';
comment on column pgqueue.task_summary.started_at is 'When the last attempt started.';
comment on column pgqueue.task_summary.finished_at is 'When the task finished; null while it is pending.';
comment on column pgqueue.task_summary.cancel_requested_at is 'When cancellation was requested, if it was.';
comment on column pgqueue.task_summary.worker is 'The worker that is running the task, or last ran it.';
comment on column pgqueue.task_summary.active_key is 'The explicit active key; null if there is none or it was derived.';
comment on column pgqueue.task_summary.payload_start is 'The first 200 characters of the payload.';
comment on column pgqueue.task_summary.last_error is 'The first 200 characters of the latest error, followed by ''...'' if truncated.';

comment on table pgqueue.task_type is
'Declared task types, with their defaults and key rules. Change them with declare_task.';
comment on column pgqueue.task_type.namespace is 'The namespace.';
comment on column pgqueue.task_type.name is 'The task type.';
comment on column pgqueue.task_type.queue is 'The default queue.';
comment on column pgqueue.task_type.priority is 'The default priority.';
comment on column pgqueue.task_type.max_attempts is 'The default attempt limit.';
comment on column pgqueue.task_type.backoff is 'The default delay before the first retry.';
comment on column pgqueue.task_type.max_backoff is 'The default maximum retry delay.';
comment on column pgqueue.task_type.timeout is 'The default time limit per attempt.';
comment on column pgqueue.task_type.lease is 'The default minimum time a worker keeps a task without a heartbeat.';
comment on column pgqueue.task_type.max_payload_bytes is 'The size limit for the payload''s JSON text.';
comment on column pgqueue.task_type.active_required is 'Whether an active key is required.';
comment on column pgqueue.task_type.active_selector is 'The path that selects the active key from the payload.';
comment on column pgqueue.task_type.window_required is 'Whether a window key is required.';
comment on column pgqueue.task_type.window_selector is 'The path that selects the window key from the payload.';
comment on column pgqueue.task_type.window_length is 'The lifetime of the window key.';
comment on column pgqueue.task_type.resource_keys is 'Resource keys or key templates added to every task.';
comment on column pgqueue.task_type.on_duplicate is 'The default handling of duplicates, REUSE or LATEST.';
comment on column pgqueue.task_type.declared_at is 'When the type was declared.';

comment on view pgqueue.task_view is
'A read-only view of tasks.
Never null: namespace, id, name, queue, status, priority, attempt, max_attempts, run_after, created_at, lease_number, payload.';
comment on column pgqueue.task_view.namespace is 'The namespace.';
comment on column pgqueue.task_view.id is 'The task ID.';
comment on column pgqueue.task_view.name is 'The task type.';
comment on column pgqueue.task_view.queue is 'The queue name.';
comment on column pgqueue.task_view.status is 'The task''s state.';
comment on column pgqueue.task_view.waits_for is 'The first thing that blocks the task, apart from its due time: task ID, member ID, group ID open, group ID success, group ID end or key K. Null for none.';
comment on column pgqueue.task_view.priority is 'From -100 to 100; higher runs first.';
comment on column pgqueue.task_view.attempt is 'The number of attempts started.';
comment on column pgqueue.task_view.max_attempts is 'The attempt limit.';
comment on column pgqueue.task_view.run_after is 'When the task is due.';
comment on column pgqueue.task_view.scheduled_at is 'The task''s logical time, such as the scheduled time of a cron run.';
comment on column pgqueue.task_view.created_at is 'When the task was enqueued.';
comment on column pgqueue.task_view.started_at is 'When the last attempt started.';
comment on column pgqueue.task_view.finished_at is 'When the task finished; null while it is pending.';
comment on column pgqueue.task_view.cancel_requested_at is 'When cancellation was requested, if it was.';
comment on column pgqueue.task_view.lease_id is 'The worker session that claimed the task.';
comment on column pgqueue.task_view.lease_number is 'Identifies one run of the task, and increases with each claim of it.';
comment on column pgqueue.task_view.worker is 'The worker that is running the task, or last ran it.';
comment on column pgqueue.task_view.lease_expires_at is 'When that session expires; null if it is closed.';
comment on column pgqueue.task_view.active_key is 'The explicit or derived active key.';
comment on column pgqueue.task_view.payload is 'The task''s input.';
comment on column pgqueue.task_view.metadata is 'The metadata passed to enqueue.';
comment on column pgqueue.task_view.resource_keys is 'The keys whose concurrency and rate limits apply to the task.';
comment on column pgqueue.task_view.policy is 'Non-default values of backoff, max_backoff, timeout and lease, in milliseconds; null if there are none.';
comment on column pgqueue.task_view.result is 'The result passed to complete; null for none.';
comment on column pgqueue.task_view.progress is 'The last value passed to set_progress.';

comment on type pgqueue.unhandled_type is
'A task type that is waiting in a worker''s queue but that the worker cannot run; see list_unhandled.
Never null: queue, task_name.';
comment on column pgqueue.unhandled_type.queue is 'The queue name.';
comment on column pgqueue.unhandled_type.task_name is 'The task type.';

comment on type pgqueue.violation is
'An invariant violation; see check_invariants.
Never null: namespace, rule, details.';
comment on column pgqueue.violation.namespace is 'The namespace.';
comment on column pgqueue.violation.rule is 'The violated invariant.';
comment on column pgqueue.violation.task_id is 'The task ID.';
comment on column pgqueue.violation.details is 'The offending values.';

comment on type pgqueue.worker_session is
'A worker''s lease and its running tasks; see list_workers.
Never null: lease_id, worker, opened_at, renewed_at, expires_at, expired, running.';
comment on column pgqueue.worker_session.lease_id is 'The lease ID.';
comment on column pgqueue.worker_session.worker is 'The worker''s name.';
comment on column pgqueue.worker_session.opened_at is 'When the session started.';
comment on column pgqueue.worker_session.renewed_at is 'The time of the last heartbeat.';
comment on column pgqueue.worker_session.expires_at is 'When the lease expires unless it is renewed.';
comment on column pgqueue.worker_session.expired is 'Whether the lease has expired, so that reap_lost will reclaim its tasks or already has.';
comment on column pgqueue.worker_session.running is 'The number of running tasks.';
comment on column pgqueue.worker_session.queues is 'The worker''s queues; null if it names them in each claim.';
comment on column pgqueue.worker_session.task_names is 'The task types it can run; null for all.';
comment on column pgqueue.worker_session.details is 'The details passed to open_lease.';
comment on column pgqueue.worker_session.tasks is 'The id, name and started_at of up to five longest-running tasks; null for none.';
comment on column pgqueue.worker_session.lost_at is 'When a reaped session''s lease expired; null for an open session.';

comment on type pgqueue.write_result is
'The result of a worker''s write. LEASE_LOST: the task was reclaimed or has finished, and nothing was changed.';

{{ .functions }}
