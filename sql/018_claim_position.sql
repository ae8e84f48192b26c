-- This migration adds the table claim_position, which records the ranges of task_claim_idx that contain claimable tasks, so that claims can
-- skip the rest of the index (see "Positions" in functions/README.md). It replaces the caches that earlier schemas kept in session settings
-- and in the table rotation.

alter table pgqueue.task add column requeued_at timestamptz;
comment on column pgqueue.task.requeued_at is
'When an update last made the task claimable or moved it in task_claim_idx, so that claims find it behind their position.
Also set on a new task whose ID is older than its insert. Null in task_history.';

alter type pgqueue._claimed drop attribute keyed_priority;
comment on column pgqueue.rotation.heads is 'Unused, as are heads_at, first_timer and first_timer_at. A subscriber needs them for changes made at schema 13.';
comment on column pgqueue.rotation.first_timer is null;
comment on type pgqueue._lane_head is 'The type of rotation.heads.';
comment on column pgqueue.rotation.queue is 'The cursor of queue * takes turns among queues instead of lanes.';
comment on column pgqueue.rotation.used_at is 'Rounded to 50 ms. It is in the key so that a lookup passes few row versions under an old snapshot.';

create type pgqueue._lane_start as (
	lane text collate "C",
	run_after timestamptz,
	id uuid,
	singles uuid[]
);
comment on type pgqueue._lane_start is 'Where to read a lane: first the tasks in singles, then task_claim_idx from run_after and id.';

create type pgqueue._claim_range as (
	queue text collate "C",
	priority integer,
	lane text collate "C",
	run_after timestamptz,
	id uuid,
	last_due timestamptz
);
comment on type pgqueue._claim_range is
'The part of a lane of task_claim_idx from run_after and id to the due time last_due. Without last_due it is a single task.';

create table pgqueue.claim_position (
	namespace text collate "C" not null,
	key bigint not null,
	version bigint not null,
	writer uuid not null,
	ranges pgqueue._claim_range[],
	valid_at timestamptz not null,
	searched_from timestamptz,
	open_xids bigint[],
	open_since timestamptz[],
	scan_xid bigint not null,
	scan_cost bigint not null,
	expires_at timestamptz not null,
	primary key (namespace, key, version, writer)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000, vacuum_truncate = off);
comment on table pgqueue.claim_position is
'Where the claimable tasks are, for claims that found task_claim_idx expensive to scan. Rows are appended and read newest first. Deleting them is safe.';
comment on column pgqueue.claim_position.key is 'A hash of the claim''s queues and task types.';
comment on column pgqueue.claim_position.writer is 'Random, so that claims which write the same version do not wait for each other.';
comment on column pgqueue.claim_position.ranges is 'They cover every task that was claimable and committed at valid_at. Null if too many are needed.';
comment on column pgqueue.claim_position.searched_from is 'How far back the claim that wrote the row searched for arrivals.';
comment on column pgqueue.claim_position.open_xids is 'The transactions that were in progress at valid_at.';
comment on column pgqueue.claim_position.open_since is 'For each of open_xids, a time at which it had not written yet.';
comment on column pgqueue.claim_position.scan_xid is 'The transaction that last found the ranges by a full scan.';
comment on column pgqueue.claim_position.scan_cost is 'What that scan cost (see _claim_reads), doubled for each scan that was skipped since.';

{{ .functions }}
