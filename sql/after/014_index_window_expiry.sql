-- The WHERE predicate is true for every row. Its purpose is to restrict this index to queries that contain the same predicate. Without it,
-- the planner could choose this index for a lookup by window key, which would scan all of the namespace's rows. While the table is empty,
-- that plan looks as cheap as using the primary key.
create index concurrently unique_window_expires_idx on pgqueue.unique_window (namespace, expires_at) where isfinite(expires_at);
