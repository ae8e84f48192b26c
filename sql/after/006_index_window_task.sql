create index concurrently unique_window_task_idx on pgqueue.unique_window (namespace, task_id) where task_id is not null;
