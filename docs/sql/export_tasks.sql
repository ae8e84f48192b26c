select task_id as id from pgqueue.enqueue('charge', '{"order": "7"}', active_key => 'order:7') \gset
-- example
select request from pgqueue.export_tasks(array[:'id']::uuid[]);
