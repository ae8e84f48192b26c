-- Dumps and logical replication copy rows separately from table definitions. So the row in schema_migration or schema_compatibility can be
-- missing or duplicated, or can name a newer version than the tables have. This migration therefore stores the authoritative versions as
-- column defaults, which are part of the table definitions. The rows repeat them for the migration tool tern and for older pgqueue
-- programs.
alter table pgqueue.schema_compatibility drop constraint schema_compatibility_pkey, replica identity full;
alter table pgqueue.schema_compatibility alter column breaking_version set default 1;
comment on table pgqueue.schema_migration is
'The default of version is the number of the newest migration that this database has. The row repeats it for tern.';
comment on table pgqueue.schema_compatibility is
'The default of breaking_version is the number of the newest migration that older programs cannot work with. The row repeats it.';

-- A publication with publish_via_partition_root sends the changes of both partitions under the replica identity of this parent table. This
-- setting adds nothing to the WAL, where each partition's own replica identity applies.
alter table pgqueue.task replica identity full;

alter table pgqueue.task_type add column policy jsonb;
comment on column pgqueue.task_type.policy is
'backoff, max_backoff, timeout and lease as tasks store them. Null if all have their default, or if the type was declared before schema 14.';

alter type pgqueue._request
	add attribute policy jsonb,
	add attribute lock_key uuid,
	add attribute window_hash uuid,
	add attribute fingerprint bytea,
	add attribute policy_hash bytea,
	add attribute task_id uuid,
	add attribute batch_time timestamptz;
comment on column pgqueue._request.group_id is 'The open group that the task joins, if _enqueue has to add it.';
comment on column pgqueue._request.resolved is 'True if the batch has resolved the request already.';
comment on column pgqueue._request.policy is 'From _resolve: see task.policy. The four settings themselves keep the caller''s values.';
comment on column pgqueue._request.lock_key is 'From _resolve: the key in unique_lock; null without an active key.';
comment on column pgqueue._request.window_hash is 'From _resolve: the key in unique_window. Only with it are fingerprint and policy_hash set.';
comment on column pgqueue._request.task_id is 'With batch_time, the ID and the due time that keep a new task in its batch''s order.';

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
comment on type pgqueue._key_state is 'The rows of an active key and a window key, with the tasks that they point to as receipts.';

{{ .functions }}
