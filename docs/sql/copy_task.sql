select task_id as id from pgqueue.enqueue('charge', '{"order": "7"}', active_key => 'order:7') \gset
-- example
select disposition from pgqueue.copy_task(:'id', merge_patch => '{"order": 7}', discard_original => true);
