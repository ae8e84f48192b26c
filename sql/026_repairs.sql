-- This migration adds tools for operators: pausing a task type or fairness key, copying a task with edits, and changing tasks in bulk.

create table pgqueue.pause (
	namespace text collate "C" not null,
	key text collate "C" not null,
	kind text collate "C" not null,
	paused_at timestamptz not null,
	primary key (namespace, key, kind)
) with (vacuum_truncate = off);
comment on table pgqueue.pause is 'The task types and fairness keys whose tasks may not start. Write it with pause_tasks and resume_tasks.';
comment on column pgqueue.pause.kind is 'type or fairness.';

comment on column pgqueue.task_view.waits_for is
'The first thing that blocks the task, apart from its due time: task ID, member ID, group ID open, group ID success, group ID end, sequence K, key K, pause type NAME or pause fairness KEY. Null for none.';
comment on column pgqueue.task_summary.waits_for is
'The first thing that blocks the task, apart from its due time: task ID, member ID, group ID open, group ID success, group ID end, sequence K, key K, pause type NAME or pause fairness KEY. Null for none.';

alter table pgqueue.chore add column pause_position uuid, add column pause_hash bigint, add column pause_rescan_at timestamptz;
comment on column pgqueue.chore.pause_position is 'The last task that the current pass has compared with the pauses; null if there is no pass.';
comment on column pgqueue.chore.pause_hash is 'A hash of the pauses when that pass began.';
comment on column pgqueue.chore.pause_rescan_at is 'When the pass begins again although the pauses are the same.';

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
comment on column pgqueue.task_copy.request_hash is 'A hash of the requested edit, which makes a repeated call return the same copy.';

create type pgqueue.repair_outcome as enum ('CHANGED', 'UNCHANGED', 'SKIPPED');
comment on type pgqueue.repair_outcome is
'What a bulk repair did to a task. CHANGED: it was changed. UNCHANGED: it was as requested already. SKIPPED: the repair does not apply to it now.';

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
'Why it was skipped: unknown, running, finished, locked (by another transaction; try again), suspended, expiry, attempts or not waiting.';
comment on column pgqueue.repair_result.status is 'Its status, or null if it is unknown.';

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
comment on column pgqueue.task_pause.waiting is 'How many tasks have this pause as their reason to wait, counted up to 10,000. 0 for a queue.';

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
comment on column pgqueue.signal_explanation.differs is 'Whether the task has a signal of this name with another value.';
comment on column pgqueue.signal_explanation.awaited is 'The signals that the task is still suspended for.';
comment on column pgqueue.signal_explanation.timed_out is 'Whether await_signal reached its deadline without this signal.';

{{ .functions }}
