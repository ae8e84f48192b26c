create type pgqueue.duplicate_explanation as (
	task_id uuid,
	key_hash uuid,
	holder_id uuid,
	newer_id uuid,
	awaited boolean
);
comment on type pgqueue.duplicate_explanation is 'Whether the retry of a task would duplicate another; see explain_duplicates.
Never null: task_id, key_hash, awaited.';
comment on column pgqueue.duplicate_explanation.task_id is 'The task. It is a duplicate if holder_id or newer_id is set.';
comment on column pgqueue.duplicate_explanation.key_hash is 'Identifies its active key.';
comment on column pgqueue.duplicate_explanation.holder_id is 'The pending task that holds that key.';
comment on column pgqueue.duplicate_explanation.newer_id is 'The newest of the given tasks with that key, unless it is this one.';
comment on column pgqueue.duplicate_explanation.awaited is 'Whether it halts a sequence, or is a member or child of a task that has not succeeded.';

{{ .functions }}
