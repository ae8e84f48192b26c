create index concurrently task_history_unretried_idx on pgqueue.task_history (namespace, finished_at)
where (superseded_by is not null or expired is true) and backoff_until is not null and attempt > 0;
