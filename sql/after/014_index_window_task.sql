-- The predicate is true for every row. It exists so that only lookups by task, which repeat it, can use this index (see
-- 014_index_window_expiry.sql). The predicate "task_id is not null" in 006_index_window_task.sql does not achieve that on PostgreSQL 19,
-- which ignores IS NOT NULL on a NOT NULL column.
create index concurrently unique_window_task_id_idx on pgqueue.unique_window (namespace, task_id)
	where task_id <> '00000000-0000-0000-0000-000000000000';
