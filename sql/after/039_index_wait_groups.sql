create index concurrently task_wait_group_idx on pgqueue.task_live (namespace, waits_for, queue, priority, name, lane, run_after, id)
where starts_with(waits_for, 'key ');
