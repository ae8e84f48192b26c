-- Adds sequences. Tasks that share a sequence key run one at a time, in the order in which their enqueues commit.

alter table pgqueue.task add column sequence_key text collate "C";
comment on column pgqueue.task.sequence_key is 'The sequence that the task belongs to. sequence_entry stores the task''s position in it.';

alter table pgqueue.task_type add column sequence_key text, add column continue_sequence boolean;
comment on column pgqueue.task_type.sequence_key is
'A template for the sequence key of tasks that are enqueued without one, such as customer:{$.customer_id}.';
comment on column pgqueue.task_type.continue_sequence is 'The default of enqueue''s continue_sequence.';

alter type pgqueue._request add attribute sequence_key text, add attribute continue_sequence boolean;

alter type pgqueue._ended_task add attribute sequence_status pgqueue.task_status;
comment on column pgqueue._ended_task.sequence_status is 'The status of a task that has ended and has a sequence key; otherwise null.';

create table pgqueue.sequence_lock (
	namespace text collate "C" not null,
	key uuid not null,
	primary key (namespace, key)
) with (vacuum_truncate = off);
comment on table pgqueue.sequence_lock is
'One row per sequence. A producer locks the row until it commits, which orders the enqueues. The row is never updated, and exists as long as the sequence has rows in sequence_entry.';
comment on column pgqueue.sequence_lock.key is 'A hash of the sequence key.';

-- An entry is updated when it becomes the first of its sequence (has_turn). Often all the entries on a page are updated together, so
-- fillfactor = 50 leaves enough free space for these to be HOT updates.
create table pgqueue.sequence_entry (
	namespace text collate "C" not null,
	key uuid not null,
	number bigint not null,
	task_id uuid,
	has_turn boolean not null,
	halts boolean not null default false,
	idle boolean not null default false,
	check_at timestamptz,
	primary key (namespace, key, number)
) with (fillfactor = 50, autovacuum_vacuum_scale_factor = 0.05, vacuum_truncate = off);
create index sequence_entry_task_idx on pgqueue.sequence_entry (namespace, task_id) where task_id is not null;
create index sequence_entry_halt_idx on pgqueue.sequence_entry (namespace, task_id) where halts;
create index sequence_entry_check_idx on pgqueue.sequence_entry (namespace, check_at) where check_at is not null;
comment on table pgqueue.sequence_entry is
'The order of the tasks in each sequence, one entry per task, numbered without gaps. Entries are appended at the end and deleted from the front.';
comment on column pgqueue.sequence_entry.task_id is
'The entry''s task; null once the task has left the sequence, for example because it succeeded.';
comment on column pgqueue.sequence_entry.has_turn is 'True for the first entry of a sequence.';
comment on column pgqueue.sequence_entry.halts is
'True if the task ended unsuccessfully and blocks the later tasks until it is retried or discarded.';
comment on column pgqueue.sequence_entry.idle is
'True if maintenance has found the sequence empty. It deletes the sequence at check_at if it is still empty then.';
comment on column pgqueue.sequence_entry.check_at is
'For a first entry that has no task: when maintenance checks whether a later task can be unblocked.';

-- Collect no statistics on namespace, so that the planner keeps using index scans to find the newest row. Rows in these tables are often
-- deleted and inserted again, which leaves many dead versions. With statistics, the planner could choose to fetch and sort all of those
-- versions. 019_resource_state.sql uses the same setting and explains the planner's choice.
alter table pgqueue.sequence_lock alter column namespace set statistics 0;
alter table pgqueue.sequence_entry alter column namespace set statistics 0;

create type pgqueue.sequence_explanation as (
	sequence_key text,
	continue_sequence boolean,
	tasks_ahead bigint,
	tasks_behind bigint,
	first_task_id uuid,
	first_status pgqueue.task_status,
	halted boolean,
	halts boolean
);
comment on type pgqueue.sequence_explanation is 'A task''s position in its sequence; see explain_sequence.
Never null: sequence_key, continue_sequence, halted, halts.';
comment on column pgqueue.sequence_explanation.sequence_key is 'The task''s sequence key.';
comment on column pgqueue.sequence_explanation.continue_sequence is 'Whether the sequence continues if this task ends unsuccessfully.';
comment on column pgqueue.sequence_explanation.tasks_ahead is
'How many tasks precede this task in the sequence, counted up to 10,000. Null if the task has left the sequence.';
comment on column pgqueue.sequence_explanation.tasks_behind is
'How many tasks follow this task in the sequence, counted up to 10,000. Null if the task has left the sequence.';
comment on column pgqueue.sequence_explanation.first_task_id is
'The first task of the sequence, which may be this one. Null if the sequence is empty.';
comment on column pgqueue.sequence_explanation.first_status is 'The status of the first task.';
comment on column pgqueue.sequence_explanation.halted is 'Whether the first task halts the sequence.';
comment on column pgqueue.sequence_explanation.halts is 'Whether this task halts the sequence, or will when its turn comes.';

create type pgqueue.halted_sequence as (
	sequence_key text,
	task_id uuid,
	task_name text,
	status pgqueue.task_status,
	finished_at timestamptz,
	tasks_behind bigint
);
comment on type pgqueue.halted_sequence is 'A halted sequence and the task that halts it; see list_halted_sequences.
Never null: sequence_key, task_id, task_name, status, finished_at, tasks_behind.';
comment on column pgqueue.halted_sequence.sequence_key is 'The sequence key.';
comment on column pgqueue.halted_sequence.task_id is 'The task to retry or discard.';
comment on column pgqueue.halted_sequence.task_name is 'Its type.';
comment on column pgqueue.halted_sequence.status is 'FAILED, LOST or DISCARDED.';
comment on column pgqueue.halted_sequence.finished_at is 'When it ended.';
comment on column pgqueue.halted_sequence.tasks_behind is 'How many tasks wait for it, counted up to 10,000.';

{{ .functions }}
