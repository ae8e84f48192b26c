alter table pgqueue.lease add column batch_names text[];
comment on column pgqueue.lease.batch_names is 'Those of task_names that the worker runs in batches; null if there are none.';

{{ .functions }}
