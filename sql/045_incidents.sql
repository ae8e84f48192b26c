comment on column pgqueue.duplicate_explanation.key_hash is 'Identifies its active key. For a child that has none, it is the task''s ID.';
comment on column pgqueue.duplicate_explanation.holder_id is 'The pending task that holds that key. For a LATEST task, it must have a newer payload.';
comment on column pgqueue.duplicate_explanation.newer_id is 'The newest finished task with that key, if it is newer than this one. For the keyless child of a duplicate, the task that takes the parent''s place.';
comment on column pgqueue.duplicate_explanation.awaited is 'Whether it halts a sequence, or is a member or child of a task that has not succeeded. A parent that is a duplicate counts only if it is awaited too.';

comment on column pgqueue.task_view.lease_expires_at is
'When the lease in lease_id expires; null if it is closed. For a RUNNING task, get_task returns when it can be reclaimed, which is later if it has a longer lease of its own.';

{{ .functions }}
