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
	batch_due timestamptz,
	suspects uuid[],
	suspect_floor integer,
	screened boolean,
	ranges pgqueue._claim_range[],
	reads bigint,
	unblocked boolean,
	tasks pgqueue.claimed_task[],
	served text[],
	notify text[],
	peer_key bigint,
	poll_state text,
	cut_short boolean
);
comment on type pgqueue._claiming is 'The state of one call of claim or poll.';
comment on column pgqueue._claiming.remaining is 'How many more tasks the claim may return.';
comment on column pgqueue._claiming.stop_at is 'The claim ends when remaining has dropped to this number.';
comment on column pgqueue._claiming.prefetch_bytes is 'How many more bytes it may prefetch.';
comment on column pgqueue._claiming.lease_names is 'The lease''s task types, if task_names has only some of them.';
comment on column pgqueue._claiming.together is 'Whether the tasks will run together, in one slot of the worker.';
comment on column pgqueue._claiming.batch_due is 'When a batch that is not full has waited long enough.';
comment on column pgqueue._claiming.ranges is 'The parts of the claim index to read, or null for all of it.';
comment on column pgqueue._claiming.reads is 'The value of _claim_reads above which reads count as this claim''s.';
comment on column pgqueue._claiming.unblocked is 'Whether the last subscribers of _on_claimed have unblocked waiting tasks, which it may then take.';
comment on column pgqueue._claiming.tasks is 'The tasks that the last step has claimed and kept.';
comment on column pgqueue._claiming.served is 'The elements of queues that had tasks for this claim.';
comment on column pgqueue._claiming.cut_short is 'Whether the claim has stopped setting blocked tasks aside, although more tasks may be due.';
comment on column pgqueue._claiming.notify is 'The queues that the public function must notify.';

create type pgqueue._waiter as (
	peer_key bigint,
	lease_id uuid,
	polling boolean,
	since timestamptz,
	until timestamptz,
	within interval
);
comment on type pgqueue._waiter is 'The one worker, among those with the same peer_key, that a new task in a queue wakes.';
comment on column pgqueue._waiter.polling is 'Whether it polls every few milliseconds, so that neither it nor its peers need notifications.';
comment on column pgqueue._waiter.since is 'When it became the waiter.';
comment on column pgqueue._waiter.until is 'When notifications end, unless it or a peer polls before.';
comment on column pgqueue._waiter.within is 'It is woken for tasks that are due within this time. Its polls find later ones.';

alter table pgqueue.queue add column waiters pgqueue._waiter[];
comment on column pgqueue.queue.waiters is 'The workers that call poll and that a new task wakes; null if there are none.';

alter table pgqueue.lease add column peer_key bigint, add column poll_state text;
comment on column pgqueue.lease.peer_key is
'A hash of queues, task_names and batch_names. Leases with the same one can take each other''s tasks. Null until the first poll.';
comment on column pgqueue.lease.poll_state is
'As of the last poll: waiting for a notification, polling every few milliseconds, busy, or away if it wants no notifications. It is unsettled if the poll could not update queue.waiters.';
create index lease_peer_idx on pgqueue.lease (namespace, peer_key, id) where peer_key is not null and closed_at is null;

create type pgqueue.poll_result as (
	id uuid,
	name text,
	queue text,
	payload jsonb,
	metadata jsonb,
	resource_keys text[],
	priority integer,
	attempt integer,
	max_attempts integer,
	lease_number integer,
	timeout interval,
	run_after timestamptz,
	scheduled_at timestamptz,
	created_at timestamptz,
	claimed_at timestamptz,
	fence bigint,
	next_poll interval,
	overdue text[]
);
comment on type pgqueue.poll_result is
'A row of poll. The last row has a null id, and only next_poll and overdue. Each row before it is a task, with the columns of claimed_task.';
comment on column pgqueue.poll_result.next_poll is
'Poll again after this time at the latest, for example because a task is then due. Null if the usual interval will do.';
comment on column pgqueue.poll_result.overdue is 'The maintenance jobs that this worker should run; see run_job. Null without the argument runner.';

create type pgqueue.job_run as (
	next_run interval,
	overdue text[],
	requeued bigint,
	lost bigint,
	discarded bigint
);
comment on type pgqueue.job_run is
'The result of run_job.
Never null: overdue, requeued, lost, discarded.';
comment on column pgqueue.job_run.next_run is 'When to run the job again. Null if another worker runs it: wait until it is listed as overdue.';
comment on column pgqueue.job_run.overdue is 'The jobs that this worker should run.';
comment on column pgqueue.job_run.requeued is 'For the job reap, the tasks that became READY.';
comment on column pgqueue.job_run.lost is 'For the job reap, the tasks that became LOST.';
comment on column pgqueue.job_run.discarded is 'For the job reap, the tasks that became DISCARDED.';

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
alter table pgqueue.chore add column cursors jsonb, add column runner uuid;
comment on column pgqueue.chore.runner is 'In the rows of run_job, the worker that runs the job.';
comment on column pgqueue.chore.cursors is 'Where each job of wake_step resumes, by the name of the job.';
comment on column pgqueue.chore.group_position is 'Unused.';
comment on column pgqueue.chore.expiry_time is 'Unused.';
comment on column pgqueue.chore.expiry_id is 'Unused.';
comment on column pgqueue.chore.pause_position is 'Unused.';
comment on column pgqueue.chore.pause_hash is 'Unused.';
comment on column pgqueue.chore.pause_rescan_at is 'Unused.';

comment on column pgqueue.error_cause.truncated is
'True in every row if the search stopped early, as it does at max_tasks. Counts are then lower bounds, and causes may be missing.';

{{ .functions }}
