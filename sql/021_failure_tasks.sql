-- This migration adds failure tasks. If a task's type sets on_failure and the task fails permanently, the database enqueues a task of the
-- type that on_failure names.
-- It also lets a follower inherit the retry backoff of the task that it follows. A follower is the task that an enqueue in LATEST mode
-- creates while the holder of its active key is running (see docs/uniqueness.md).
-- The new columns of task_type have no default, because a default would make every enqueue 2% slower.

alter table pgqueue.task_type
	add column on_failure text collate "C",
	add column on_failure_discarded boolean;
comment on column pgqueue.task_type.on_failure is 'The type of the task to enqueue when a task of this type becomes FAILED or LOST.';
comment on column pgqueue.task_type.on_failure_discarded is 'Whether on_failure also applies to DISCARDED tasks.';

alter table pgqueue.task
	add column failure_task_id uuid,
	add column earlier_failures integer,
	add column backoff_until timestamptz;
comment on column pgqueue.task.failure_task_id is
'The task that was enqueued because this task failed (see task_type.on_failure). A retry clears it.';
comment on column pgqueue.task.earlier_failures is
'For a task enqueued with on_duplicate LATEST, the number of consecutive failed attempts of the older tasks with its active key; see _inherit_backoff.';
comment on column pgqueue.task.backoff_until is
'If the last attempt failed or was lost, the earliest time at which the next one may start. An enqueue with on_duplicate LATEST observes this time, whether it replaces this task''s payload or creates a newer task.';

create table pgqueue.failure_record (
	namespace text collate "C" not null,
	task_id uuid not null,
	failed_task_id uuid not null,
	generation uuid not null,
	failed_at timestamptz not null,
	status pgqueue.task_status not null,
	attempt integer not null,
	outdated boolean not null,
	task_name text collate "C" not null,
	queue text collate "C" not null,
	error text,
	error_type text,
	error_trace text,
	progress jsonb,
	steps jsonb not null,
	primary key (namespace, task_id)
) with (autovacuum_vacuum_scale_factor = 0.05, vacuum_truncate = off);
comment on table pgqueue.failure_record is
'One row per failure task (see task_type.on_failure), deleted together with that task. It stores a copy of what get_failure returns, because the failed task may be pruned first.';
comment on column pgqueue.failure_record.outdated is
'True if the failed task has been retried, so that the failure task must not run again. A writer must hold the failure task''s row lock.';

create type pgqueue.task_failure as (
	failed_task_id uuid,
	task_name text,
	queue text,
	status pgqueue.task_status,
	attempt integer,
	failed_at timestamptz,
	error text,
	error_type text,
	error_trace text,
	progress jsonb,
	steps jsonb,
	generation uuid
);
comment on type pgqueue.task_failure is
'The details of a failed task, for the handler of the failure task that was enqueued for it (see on_failure in declare_task). get_failure returns it.
Never null: failed_task_id, task_name, queue, status, attempt, failed_at, steps, generation.';
comment on column pgqueue.task_failure.failed_task_id is 'The failed task. It may have been pruned.';
comment on column pgqueue.task_failure.task_name is 'Its type.';
comment on column pgqueue.task_failure.queue is 'Its queue.';
comment on column pgqueue.task_failure.status is 'FAILED, LOST or DISCARDED.';
comment on column pgqueue.task_failure.attempt is 'The number of attempts that it used.';
comment on column pgqueue.task_failure.failed_at is 'When it ended.';
comment on column pgqueue.task_failure.error is 'The error of the attempt that ended it, or why it was discarded.';
comment on column pgqueue.task_failure.error_type is 'The error class, if the worker reported one.';
comment on column pgqueue.task_failure.error_trace is 'The stack trace, if the worker reported one.';
comment on column pgqueue.task_failure.progress is 'The last value given to set_progress.';
comment on column pgqueue.task_failure.steps is 'An object that maps the name of each step, sleep and wait to its kind, state and result.';
comment on column pgqueue.task_failure.generation is
'The UUID from which the idempotency keys of the failed task''s steps are derived; see get_checkpoint.';

create type pgqueue.failure_link as (
	task_id uuid,
	failure_task_id uuid,
	failure_task_status pgqueue.task_status,
	failure_task_started boolean,
	failed_task_id uuid,
	outdated boolean
);
comment on type pgqueue.failure_link is
'A task''s links to its failure task and, if it is a failure task itself, to the task that failed; see list_failure_links. A failure task is enqueued automatically when a task whose type declares on_failure fails.
Never null: task_id, failure_task_started, outdated.';
comment on column pgqueue.failure_link.task_id is 'The task ID.';
comment on column pgqueue.failure_link.failure_task_id is 'The failure task that was enqueued when this task ended; null if none.';
comment on column pgqueue.failure_link.failure_task_status is 'The failure task''s state; null if there is none or it was pruned.';
comment on column pgqueue.failure_link.failure_task_started is
'True if the failure task has started or ended. Retrying this task then requires the argument ignore_failure_task.';
comment on column pgqueue.failure_link.failed_task_id is 'If this is a failure task, the task that it was enqueued for.';
comment on column pgqueue.failure_link.outdated is
'True if this is a failure task and the failed task has since been retried. This task then cannot run again.';

create type pgqueue.failure_type as (
	task_name text,
	on_failure text,
	on_failure_discarded boolean
);
comment on type pgqueue.failure_type is
'A task type and its on_failure type, of which a task (the failure task) is enqueued when a task of the first type fails; see list_failure_types.
Never null: task_name, on_failure, on_failure_discarded.';
comment on column pgqueue.failure_type.task_name is 'The task type.';
comment on column pgqueue.failure_type.on_failure is 'The type of its failure tasks.';
comment on column pgqueue.failure_type.on_failure_discarded is 'Whether DISCARDED tasks get a failure task too.';

comment on column pgqueue.counters.failed_total is
'Tasks that finished as FAILED, or were discarded after a failed attempt in favor of a newer task (on_duplicate LATEST).';
comment on column pgqueue.counters.discarded_total is 'Pending tasks that were discarded or cancelled, except those in failed_total.';
comment on column pgqueue.metrics.failed_last_minute is
'Tasks that, in the last minute, became FAILED or LOST, or were discarded after a failed attempt in favor of a newer task (on_duplicate LATEST).';
comment on column pgqueue.error_cause.failed is
'The number of FAILED and LOST tasks, plus the tasks that were discarded after a failed attempt in favor of a newer task (on_duplicate LATEST).';

{{ .functions }}
