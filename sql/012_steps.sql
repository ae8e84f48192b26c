-- Handlers save named steps, sleep and wait for signals.

alter table pgqueue.task
	add column generation uuid,
	add column suspended_in integer;
comment on column pgqueue.task.generation is 'Changes when the task starts over or LATEST replaces its payload. Null stands for the task''s ID.';
comment on column pgqueue.task.suspended_in is
'The lease number under which the handler last had to wait. A READY task that still has this number is suspended: it sleeps or waits for a signal until run_after.';

create type pgqueue.step_kind as enum ('STEP', 'SLEEP', 'SIGNAL');
comment on type pgqueue.step_kind is 'The function that made a step: save_step, sleep or await_signal.';

create type pgqueue.step_state as enum ('DONE', 'WAITING', 'TIMED_OUT', 'UNREAD');
comment on type pgqueue.step_state is
'DONE: the result is saved, the sleep is over or the signal was received. WAITING: not decided yet. TIMED_OUT: the deadline came before the signal. UNREAD: a signal was sent, and the handler has yet to receive it.';

create type pgqueue.signal_disposition as enum ('SENT', 'DUPLICATE', 'TOO_LATE', 'NOT_FOUND');
comment on type pgqueue.signal_disposition is
'SENT: the signal is stored. DUPLICATE: an earlier one with this name won. TOO_LATE: the wait has timed out or the task has succeeded. NOT_FOUND: no task has the ID or holds the key.';

create table pgqueue.step (
	namespace text collate "C" not null,
	task_id uuid not null,
	name text collate "C" not null,
	number integer not null,
	kind pgqueue.step_kind not null,
	state pgqueue.step_state not null,
	lease_number integer not null,
	bytes integer not null,
	created_at timestamptz not null,
	saved_at timestamptz,
	deadline timestamptz,
	result jsonb,
	primary key (namespace, task_id, name)
) with (autovacuum_vacuum_scale_factor = 0.05);
comment on table pgqueue.step is 'The saved steps, sleeps and waits of each task''s current generation. Writers hold a lock on the task.';
comment on column pgqueue.step.lease_number is 'The run that saved the step or last waited at it.';

create table pgqueue.signal (
	namespace text collate "C" not null,
	task_id uuid not null,
	generation uuid not null,
	name text collate "C" not null,
	bytes integer not null,
	sent_at timestamptz not null,
	value jsonb,
	primary key (namespace, task_id, generation, name)
) with (autovacuum_vacuum_scale_factor = 0.05);
comment on table pgqueue.signal is 'Signals and timeouts. Both insert the same primary key, which decides between them at any isolation level. Rows are never updated.';
comment on column pgqueue.signal.value is 'SQL null for a timeout.';

create table pgqueue.step_check (
	namespace text collate "C" not null,
	id uuid not null,
	task_id uuid not null,
	primary key (namespace, id)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
comment on table pgqueue.step_check is 'Tasks with a signal or step that a concurrent snooze or deletion may have missed. Maintenance checks each once it is not running.';

create type pgqueue.task_step as (
	name text,
	result jsonb,
	saved_at timestamptz,
	kind pgqueue.step_kind,
	state pgqueue.step_state,
	created_at timestamptz,
	deadline timestamptz
);
comment on type pgqueue.task_step is 'A step, sleep or signal, see list_steps.
Never null: name, kind, state, created_at.';
comment on column pgqueue.task_step.result is 'The step''s result or the signal''s value.';
comment on column pgqueue.task_step.saved_at is 'When it reached its state; null while WAITING.';
comment on column pgqueue.task_step.created_at is 'When the step was saved or the wait began. For a signal without a wait, when it was sent.';
comment on column pgqueue.task_step.deadline is 'When a sleep ends or a wait times out.';

create type pgqueue.saved_step as (
	created boolean,
	result jsonb
);
comment on type pgqueue.saved_step is 'The result of save_step.
Never null: created, result.';
comment on column pgqueue.saved_step.created is 'False if the step was already saved.';
comment on column pgqueue.saved_step.result is 'The stored result, which is the first one.';

create type pgqueue.task_checkpoint as (
	generation uuid,
	steps jsonb,
	progress jsonb
);
comment on type pgqueue.task_checkpoint is 'What earlier attempts have stored, see get_checkpoint.
Never null: generation, steps.';
comment on column pgqueue.task_checkpoint.generation is 'Constant until the task starts over. A step''s idempotency key is the version 5 UUID of this UUID and the step''s name.';
comment on column pgqueue.task_checkpoint.steps is 'An object that maps each name to its kind, state and result.';
comment on column pgqueue.task_checkpoint.progress is 'The last value given to set_progress.';

create type pgqueue.wait_result as (
	state pgqueue.step_state,
	value jsonb,
	delay interval
);
comment on type pgqueue.wait_result is 'The result of sleep and await_signal.
Never null: state.';
comment on column pgqueue.wait_result.value is 'The value of a received signal.';
comment on column pgqueue.wait_result.delay is 'If the state is WAITING, the delay to pass to snooze.';

create type pgqueue.signal_receipt as (
	disposition pgqueue.signal_disposition,
	task_id uuid,
	status pgqueue.task_status
);
comment on type pgqueue.signal_receipt is 'The result of send_signal, with the task and its status if it was found.
Never null: disposition.';
