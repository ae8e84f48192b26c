-- This index covers two sets of tasks. Entries with a lease_id are tasks with a cancellation request, which renew_lease reports to the
-- worker. Entries without one are READY tasks that have an expiry. The two sets share an index because each partial index slows down every
-- write to the table, even of rows that the index excludes.
-- Completing a task changes none of these columns, so it remains a HOT update.
create index concurrently task_cancel_expiry_idx on pgqueue.task_live (namespace, lease_id, expires_at, id)
where cancel_requested_at is not null or expires_at is not null and lease_id is null;
