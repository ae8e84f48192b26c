-- A task can wait for several things, and a group records its members' outcomes. Tasks that crash their worker are isolated.

alter table pgqueue.task
	add column also_waits_for text[] collate "C",
	add column superseded_by uuid,
	add column large_group boolean,
	add column crash_limit integer;
comment on column pgqueue.task.crash_limit is
'Set on a suspect: a task whose last attempt ended with its worker''s death. It runs only under a lease with at most this many suspects, itself included.';
comment on column pgqueue.task.waits_for is
'The first reason why a READY task cannot be claimed, apart from its start time: task ID, member ID, group ID open, group ID success, group ID end or key K. A settled task keeps its reasons for a retry, except key K. Null for a RUNNING task.';
comment on column pgqueue.task.also_waits_for is 'The reasons after waits_for; null if there are none.';
comment on column pgqueue.task.superseded_by is 'The LATEST follower for which this task was discarded.';
comment on column pgqueue.task.large_group is 'True if its group has so many members that maintenance releases it, not an outcome.';
comment on column pgqueue.task.grouped is 'True if its outcome must be recorded in group_member.';

alter table pgqueue.group_member
	add column state text collate "C" not null default 'UNTRACKED',
	add column name text,
	add column status pgqueue.task_status,
	add column result jsonb,
	add column error text;
alter table pgqueue.group_member set (autovacuum_vacuum_scale_factor = 0.02);
comment on column pgqueue.group_member.state is
'PENDING, SUCCEEDED or FAILED (any other end). UNTRACKED: the task existed before it joined, and maintenance has not yet set its grouped flag.';
comment on column pgqueue.group_member.status is 'Copied from the task when that is deleted, as are name, result and error.';

alter table pgqueue.lease add column suspects uuid[];
comment on column pgqueue.lease.suspects is 'The tasks with a crash_limit that were started under this lease. Those that are still RUNNING count.';
alter type pgqueue._claimed add attribute suspects boolean, add attribute last_attempts boolean;

alter table pgqueue.unique_window add column task_status pgqueue.task_status;
comment on column pgqueue.unique_window.task_status is 'The final status of the task, set when it is deleted.';

alter table pgqueue.resource_start add column last_at timestamptz;
comment on column pgqueue.resource_start.last_at is 'The latest start that this row counts.';

create table pgqueue.group_check (
	namespace text collate "C" not null,
	task_id uuid not null,
	id uuid not null,
	as_member boolean not null,
	primary key (namespace, task_id, id)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
comment on table pgqueue.group_check is 'Work on groups that a call left to maintenance. A task can have many rows, so writers never wait for each other.';
comment on column pgqueue.group_check.as_member is 'True: record the task''s outcome in its groups. False: decide whether its own group is done.';

comment on column pgqueue.chore.group_position is 'Where wake_step continues its search for group members that were deleted by hand.';

create type pgqueue._membership as (
	group_id uuid,
	joined_at timestamptz,
	task_id uuid
);
comment on type pgqueue._membership is 'A position in group_member_state_idx.';

create type pgqueue.task_explanation as (
	task_id uuid,
	waits_for text[],
	superseded_by uuid
);
comment on type pgqueue.task_explanation is 'Why a task waits or was discarded, see explain_task.
Never null: task_id, waits_for.';
comment on column pgqueue.task_explanation.waits_for is 'All reasons, in the format of task_view.waits_for, which shows the first.';
comment on column pgqueue.task_explanation.superseded_by is 'The LATEST follower for which the task was discarded. Retrying the task runs an outdated payload.';

comment on type pgqueue.member_result is 'The outcome of a group member, see group_results. name and status are null if the task was deleted without a record, for example by hand.
Never null: task_id.';
comment on type pgqueue.queue_stat is
'Tasks of one queue by state. ready: due now; scheduled: READY but not due yet. oldest_ready_at: the earliest due time of the tasks that wait only for a worker.
Never null: queue, ready, scheduled, running, successful, failed, lost, discarded, paused.';

{{ .functions }}
