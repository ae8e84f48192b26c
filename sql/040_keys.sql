-- Keys that outlast a change of their declaration.
alter table pgqueue.task_type add column former_keys jsonb;
comment on column pgqueue.task_type.former_keys is 'The earlier templates and selectors of the type''s keys; see _former_keys.';

alter type pgqueue._request add attribute own_spellings text[];
comment on column pgqueue._request.own_spellings is 'Set by _resolve if it has changed the spelling of a key: the request''s own active key and window key; see _respell_keys.';

{{ .functions }}
