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

{{ .functions }}
