create index concurrently step_waiting_idx on pgqueue.step (namespace, task_id, lease_number) where state = 'WAITING';
