-- This migration adds the table claim_position, which records the ranges of task_claim_idx that contain claimable tasks, so that claims can
-- skip the rest of the index (see "Positions" in functions/README.md). It replaces the caches that earlier schemas kept in session settings
-- and in the table rotation.

alter table pgqueue.task add column requeued_at timestamptz;
comment on column pgqueue.task.requeued_at is
'When an update last made the task claimable or moved its entry in task_claim_idx. Claims use it to find tasks outside the ranges cached in claim_position. It is also set on a new task whose ID was generated before its insert. Null in task_history.';

alter type pgqueue._claimed drop attribute keyed_priority;
comment on column pgqueue.rotation.heads is
'Unused, as are heads_at, first_timer and first_timer_at. These columns remain so that a logical replication subscriber can apply changes that were made at schema version 13.';
comment on column pgqueue.rotation.first_timer is null;
comment on type pgqueue._lane_head is 'The element type of the unused column rotation.heads.';
comment on column pgqueue.rotation.queue is 'The queue name. A cursor with the name * rotates among queues instead of lanes.';
comment on column pgqueue.rotation.used_at is
'When the cursor was last used, rounded to 50 ms. It is in the primary key so that a lookup reads few dead row versions while an old snapshot prevents their removal.';

create type pgqueue._lane_start as (
	lane text collate "C",
	run_after timestamptz,
	id uuid,
	singles uuid[]
);
comment on type pgqueue._lane_start is
'Where a claim starts to read a lane (see task.lane). It first reads the tasks listed in singles, and then scans task_claim_idx from (run_after, id).';

create type pgqueue._claim_range as (
	queue text collate "C",
	priority integer,
	lane text collate "C",
	run_after timestamptz,
	id uuid,
	last_due timestamptz
);
comment on type pgqueue._claim_range is
'A range of task_claim_idx within one queue, priority and lane (see task.lane). It starts at (run_after, id) and ends at the due time last_due. If last_due is null, the range is the single task id.';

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
'Caches the ranges of task_claim_idx that contain claimable tasks, so that claims can skip the rest of the index. A claim writes a row when it finds the index expensive to scan. Rows are never updated, and claims read the newest one. Deleting rows is safe.';
comment on column pgqueue.claim_position.key is 'A hash of the claim''s queues and task types.';
comment on column pgqueue.claim_position.writer is
'A random value that makes the primary key unique, so that claims which insert the same version do not wait for each other.';
comment on column pgqueue.claim_position.ranges is
'Index ranges that cover every task that was claimable and committed at valid_at. Null if too many ranges would be needed.';
comment on column pgqueue.claim_position.searched_from is
'The time from which the claim that wrote this row searched for new and requeued tasks; see _add_arrivals.';
comment on column pgqueue.claim_position.open_xids is 'The transactions that were in progress at valid_at.';
comment on column pgqueue.claim_position.open_since is
'For each transaction in open_xids, the earliest time at which it may have written a task.';
comment on column pgqueue.claim_position.scan_xid is 'The transaction that last found the ranges by a full scan.';
comment on column pgqueue.claim_position.scan_cost is
'The cost of the last full scan, in index entries (see _claim_reads). It is doubled each time the next full scan is postponed.';

{{ .functions }}
