create index concurrently step_number_idx on pgqueue.step (namespace, task_id, number) where total_bytes is not null;
