-- The predicate is true of every window. It keeps the planner from using this index for a lookup by key, with only the namespace as its
-- condition, which looks as cheap as the primary key while the table is empty. Queries that need this index repeat the predicate.
create index concurrently unique_window_expires_idx on pgqueue.unique_window (namespace, expires_at) where isfinite(expires_at);
