-- Keys that outlast a change of their declaration.
alter table pgqueue.task_type add column former_keys jsonb;
comment on column pgqueue.task_type.former_keys is 'The earlier templates and selectors of the type''s keys; see _former_keys.';

{{ .functions }}
