alter table pgqueue.lease add column batch_names text[];
comment on column pgqueue.lease.batch_names is
'The task types in task_names that the worker runs with a batch handler; null if there are none.';

{{ .functions }}
