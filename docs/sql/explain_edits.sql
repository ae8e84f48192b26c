select task_id as id from pgqueue.enqueue_unique('charge', '{"order": "7"}') \gset
-- example
select refusal from pgqueue.explain_edits(array[:'id']::uuid[], merge_patch => '{"order": 7}');
