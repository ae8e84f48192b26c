select task_id as id from pgqueue.enqueue('index', '{"version": 1}', active_key => 'doc:7', on_duplicate => 'LATEST') \gset
select pgqueue.discard(:'id');
select from pgqueue.enqueue('index', '{"version": 2}', active_key => 'doc:7', on_duplicate => 'LATEST');
-- example
select status, newer_status from pgqueue.explain_latest(array[:'id']::uuid[]);
