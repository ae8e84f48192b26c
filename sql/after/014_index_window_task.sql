-- The predicate is true of every window, and queries by task repeat it: see 014_index_window_expiry.sql. PostgreSQL 19 ignores the
-- earlier predicate, IS NOT NULL on a NOT NULL column.
create index concurrently unique_window_task_id_idx on pgqueue.unique_window (namespace, task_id)
	where task_id <> '00000000-0000-0000-0000-000000000000';
