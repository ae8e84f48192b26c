-- This migration adds task expiry. It also adds the option window_key_only, with which an enqueue that repeats a window key counts as a
-- duplicate even if the rest of its request differs.

alter table pgqueue.task
	add column expires_at timestamptz,
	add column expired boolean;
comment on column pgqueue.task.expires_at is 'No attempt starts at or after this time. Null if the task does not expire.';
comment on column pgqueue.task.expired is 'True if the task is DISCARDED because it could not start before expires_at; otherwise null.';

alter table pgqueue.task_type
	add column expires_after interval,
	add column window_key_only boolean;

alter table pgqueue.chore
	add column expiry_time timestamptz,
	add column expiry_id uuid;
comment on column pgqueue.chore.expiry_time is
'With expiry_id, the position in task_cancel_expiry_idx at which the last call of _discard_expired stopped.';
comment on column pgqueue.chore.expiry_id is
'The task ID at which the last call of _discard_expired stopped; null if that call reached the last expired task.';

alter type pgqueue._request
	add attribute expires_at timestamptz,
	add attribute expires_after interval,
	add attribute window_key_only boolean,
	add attribute tick timestamptz;
comment on column pgqueue._request.tick is
'For a request made by a schedule, the scheduled time of the run. expires_after is measured from this time plus delay.';

comment on column pgqueue._claimed.last_attempts is 'True if any of the claimed tasks is on its last attempt or about to expire.';

create type pgqueue.task_expiry as (
	task_id uuid,
	expires_at timestamptz,
	expired boolean
);
comment on type pgqueue.task_expiry is 'When a task expires, see get_expiry.
Never null: task_id, expired.';
comment on column pgqueue.task_expiry.task_id is 'The task ID.';
comment on column pgqueue.task_expiry.expires_at is 'No attempt starts at or after this time. Null if the task does not expire.';
comment on column pgqueue.task_expiry.expired is 'Whether the task is DISCARDED because it could not start before that time.';

create type pgqueue._expiry_tally as (
	queue text,
	name text,
	at timestamptz,
	tasks bigint
);
comment on type pgqueue._expiry_tally is 'How many tasks of a queue and type expired at one time.';

alter table pgqueue.count_log add column expired pgqueue._expiry_tally[];
comment on column pgqueue.count_log.expired is
'Counts to add to statistic.expired. The outcomes of these tasks are also counted separately, like those of other tasks.';
alter table pgqueue.statistic add column expired bigint not null default 0;
comment on column pgqueue.statistic.expired is
'The number of tasks that were discarded because they expired. Always 0 in rows for one-second periods.';

create type pgqueue.expired_count as (
	queue text,
	task_name text,
	tasks bigint
);
comment on type pgqueue.expired_count is 'The expired tasks of one queue and type, see count_expired.
Never null: queue, task_name, tasks.';
comment on column pgqueue.expired_count.queue is 'The queue.';
comment on column pgqueue.expired_count.task_name is 'The task type.';
comment on column pgqueue.expired_count.tasks is 'How many were discarded because they expired.';

{{ .functions }}
