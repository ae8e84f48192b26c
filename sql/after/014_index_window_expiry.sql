-- The predicate is true for every row. It exists so that only queries that repeat it can use this index. Otherwise the planner could choose
-- this index for a lookup by window key, and scan the whole namespace. While the table is empty, that plan looks as cheap as using the
-- primary key.
create index concurrently unique_window_expires_idx on pgqueue.unique_window (namespace, expires_at) where isfinite(expires_at);
