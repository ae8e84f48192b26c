-- Declared keys that combine several fields of the payload.
alter table pgqueue.task_type add column active_key_template text, add column window_key_template text;
