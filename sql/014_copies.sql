-- Dumps and logical replication copy rows separately from table definitions. So the row in schema_migration or schema_compatibility can be
-- missing or duplicated, or can name a newer version than the tables have. This migration therefore stores the authoritative versions as
-- column defaults, which are part of the table definitions. The rows repeat them for the migration tool tern and for older pgqueue
-- programs.
alter table pgqueue.schema_compatibility drop constraint schema_compatibility_pkey, replica identity full;
alter table pgqueue.schema_compatibility alter column breaking_version set default 1;
comment on table pgqueue.schema_migration is
'The default value of the column version is the number of the newest migration applied to this database. The default is authoritative, and the table''s row holds a copy for the migration tool tern.';
comment on table pgqueue.schema_compatibility is
'The default value of the column breaking_version is the number of the newest migration that older programs cannot work with. The default is authoritative, and the table''s row holds a copy for older programs.';

-- Logical replication needs a replica identity to replicate updates and deletes. A publication with publish_via_partition_root sends the
-- changes of task_live and task_history as changes of their parent table, task, so the parent needs one too. It has no primary key, so use
-- FULL. This adds nothing to the WAL, where each partition's own replica identity applies.
alter table pgqueue.task replica identity full;

alter table pgqueue.task_type add column policy jsonb;
comment on column pgqueue.task_type.policy is
'The type''s backoff, max_backoff, timeout and lease, in the format of task.policy. Null if all have their default values, or if the type was declared before schema version 14.';

alter type pgqueue._request
	add attribute policy jsonb,
	add attribute lock_key uuid,
	add attribute window_hash uuid,
	add attribute fingerprint bytea,
	add attribute policy_hash bytea,
	add attribute task_id uuid,
	add attribute batch_time timestamptz;
comment on column pgqueue._request.group_id is 'The open group that the task joins, if _enqueue has to add it.';
comment on column pgqueue._request.resolved is
'True if _resolve has already processed the request as part of a batch, so that _enqueue must not do so again.';
comment on column pgqueue._request.policy is
'Set by _resolve: the value to store in task.policy. The fields backoff, max_backoff, timeout and lease keep the caller''s values.';
comment on column pgqueue._request.lock_key is 'Set by _resolve: the value for unique_lock.key; null if the request has no active key.';
comment on column pgqueue._request.window_hash is
'Set by _resolve: the value for unique_window.key; null if the request has no window key. fingerprint and policy_hash are set only if this field is.';
comment on column pgqueue._request.task_id is
'The ID that a batch has assigned to the new task. Together with batch_time, the default due time, it makes the batch''s tasks sort in input order.';

create type pgqueue._key_state as (
	ordinal integer,
	holder_id uuid,
	pending boolean,
	beside uuid[],
	holder pgqueue.receipt,
	expires_at timestamptz,
	fingerprint bytea,
	policy_hash bytea,
	window_task pgqueue.receipt
);
comment on type pgqueue._key_state is
'The state of a request''s active key and window key: their rows in unique_lock and unique_window, and a receipt for the task that each row refers to.';

{{ .functions }}
