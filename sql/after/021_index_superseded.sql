create index concurrently task_history_superseded_idx on pgqueue.task_history (namespace, finished_at) where superseded_by is not null and backoff_until is not null and attempt > 0;
