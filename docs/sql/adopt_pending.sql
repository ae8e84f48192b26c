select pgqueue.enqueue('index_document', '{"id": 17}');
select pgqueue.enqueue('index_document', '{"id": 17}');
select pgqueue.enqueue('index_document', '{"title": "no id"}');
-- example
-- Three pending tasks were enqueued before the type declared a key.
select pgqueue.declare_task('index_document', active_key_selector => '$.id');
select task_id, active_key, adopted, holder_id, error from pgqueue.adopt_pending('index_document') \gx
