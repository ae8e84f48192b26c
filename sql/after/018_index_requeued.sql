create index concurrently task_requeued_idx on pgqueue.task_live (namespace, requeued_at) where claimable and requeued_at is not null;
