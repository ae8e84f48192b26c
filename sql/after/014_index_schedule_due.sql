-- The WHERE clause keeps the planner from choosing this index instead of the primary key to look up a schedule by name. A partial index can
-- be used only if the query's conditions imply its WHERE clause, and those of a lookup by name do not.
create index concurrently schedule_active_idx on pgqueue.schedule (namespace, due_at) where due_at is not null;
