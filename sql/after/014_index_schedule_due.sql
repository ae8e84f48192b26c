-- The predicate keeps the planner from choosing this index instead of the primary key to look up a schedule by name, because such a query
-- does not imply the predicate.
create index concurrently schedule_active_idx on pgqueue.schedule (namespace, due_at) where due_at is not null;
