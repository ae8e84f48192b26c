select task_id as id from pgqueue.open_group('{"task_name": "deploy", "needs_success": true}') \gset
-- example
select unnest(waits_for) as reason from pgqueue.explain_task(:'id');
