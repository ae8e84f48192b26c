-- The predicate keeps the planner from using this index for a lookup by name.
create index concurrently schedule_active_idx on pgqueue.schedule (namespace, due_at) where due_at is not null;
