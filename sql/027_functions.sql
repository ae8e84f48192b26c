drop type pgqueue._key_state cascade;
create type pgqueue._key_state as (
	ordinal integer,
	holder_id uuid,
	pending boolean,
	heir_id uuid,
	holder pgqueue.receipt,
	holder_policy_hash bytea,
	expires_at timestamptz,
	fingerprint bytea,
	policy_hash bytea,
	window_task pgqueue.receipt
);
comment on type pgqueue._key_state is
'The state of a request''s active key and window key: their rows in unique_lock and unique_window, and a receipt for the task that each row refers to.';

create type pgqueue._claiming as (
	namespace text,
	lease_id uuid,
	now timestamptz,
	max_tasks integer,
	remaining integer,
	stop_at integer,
	prefetch integer,
	prefetch_bytes bigint,
	queues text[],
	lease_names text[],
	task_names text[],
	batch_names text[],
	together boolean,
	suspects uuid[],
	suspect_floor integer,
	has_pauses boolean,
	ranges pgqueue._claim_range[],
	reads bigint,
	unblocked boolean,
	tasks pgqueue.claimed_task[],
	notify text[]
);
comment on type pgqueue._claiming is 'The state of one call of claim.';
comment on column pgqueue._claiming.remaining is 'How many more tasks the claim may return.';
comment on column pgqueue._claiming.stop_at is 'The claim ends when remaining has dropped to this number.';
comment on column pgqueue._claiming.prefetch_bytes is 'How many more bytes it may prefetch.';
comment on column pgqueue._claiming.lease_names is 'The lease''s task types, if task_names has only some of them.';
comment on column pgqueue._claiming.together is 'Whether the tasks will run together, in one slot of the worker.';
comment on column pgqueue._claiming.ranges is 'The parts of the claim index to read, or null for all of it.';
comment on column pgqueue._claiming.reads is 'The value of _claim_reads above which reads count as this claim''s.';
comment on column pgqueue._claiming.unblocked is 'Whether the last subscribers of _on_claimed have unblocked waiting tasks, which it may then take.';
comment on column pgqueue._claiming.tasks is 'The tasks that the last step has claimed and kept.';
comment on column pgqueue._claiming.notify is 'The queues that claim must notify.';

create type pgqueue._sweep as (
	namespace text,
	now timestamptz,
	substitute boolean,
	searching boolean,
	cursors jsonb,
	found text[],
	woken text[],
	unfinished boolean,
	more boolean,
	next_due interval
);
comment on type pgqueue._sweep is 'The state of one step of wake_step, which each of its jobs takes and returns.';
comment on column pgqueue._sweep.substitute is 'Whether a stalled session may be running the same step (see _lock_job).';
comment on column pgqueue._sweep.searching is 'False if a job must not search an index that is full of dead entries.';
comment on column pgqueue._sweep.cursors is 'Where each job resumes, by the name of the job.';
comment on column pgqueue._sweep.found is 'The resource keys that a search has found, for the steps that do not search.';
comment on column pgqueue._sweep.woken is 'The queues to notify.';
comment on column pgqueue._sweep.unfinished is 'Whether more work is ready, so that the next step is due immediately.';
comment on column pgqueue._sweep.more is 'Whether a pass is incomplete, although its next step can wait.';
comment on column pgqueue._sweep.next_due is 'The time until the next step. A job can only shorten it.';

-- A job without a cursor starts from the beginning, so the old cursors need no conversion. Their columns stay, because a dump or a
-- publisher of an earlier release has them.
alter table pgqueue.chore add column cursors jsonb;
comment on column pgqueue.chore.cursors is 'Where each job of wake_step resumes, by the name of the job.';
comment on column pgqueue.chore.group_position is 'Unused.';
comment on column pgqueue.chore.expiry_time is 'Unused.';
comment on column pgqueue.chore.expiry_id is 'Unused.';
comment on column pgqueue.chore.pause_position is 'Unused.';
comment on column pgqueue.chore.pause_hash is 'Unused.';
comment on column pgqueue.chore.pause_rescan_at is 'Unused.';

{{ .functions }}
