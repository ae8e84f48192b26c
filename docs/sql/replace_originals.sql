select task_id as id from pgqueue.enqueue('charge', '{"order": "7"}', active_key => 'order:7') \gset
-- example
select disposition from pgqueue.replace_originals((
	select jsonb_agg(jsonb_set(request, '{payload,order}', '7')) from pgqueue.export_tasks(array[:'id']::uuid[], origins => 'all')));
