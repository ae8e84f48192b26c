-- It serves two purposes, because every write pays for each partial index of the table, even if its row is not in it. Entries with a lease
-- are the cancellations that renew_lease reports. Those without are the READY tasks that have an expiry.
-- Completion changes none of these columns, so it stays a HOT update.
create index concurrently task_cancel_expiry_idx on pgqueue.task_live (namespace, lease_id, expires_at, id)
where cancel_requested_at is not null or expires_at is not null and lease_id is null;
