select task_id as id from pgqueue.enqueue('charge', '{"order": "7"}', active_key => 'order:7') \gset
select pgqueue.copy_task(:'id', merge_patch => '{"order": 7}', discard_original => true);
-- example
select t.payload, t.status from pgqueue.list_copies(:'id') c, pgqueue.get_task(c.copy_id) t;
