-- The predicate is true for every row. It keeps the planner from choosing this index for anything but lookups by task ID, whose WHERE
-- clause includes the same condition (see 014_index_window_expiry.sql). The predicate "task_id is not null" in 006_index_window_task.sql
-- does not have that effect on PostgreSQL 19, which ignores IS NOT NULL on a NOT NULL column.
create index concurrently unique_window_task_id_idx on pgqueue.unique_window (namespace, task_id)
	where task_id <> '00000000-0000-0000-0000-000000000000';
