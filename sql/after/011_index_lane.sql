create index concurrently task_lane_idx on pgqueue.task_live (namespace, queue, priority desc, lane, run_after, id) where claimable;
