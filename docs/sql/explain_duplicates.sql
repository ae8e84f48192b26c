select task_id as id from pgqueue.enqueue_unique('send_mail', active_key => 'order:7') \gset
select pgqueue.discard(:'id');
select from pgqueue.enqueue_unique('send_mail', active_key => 'order:7');
-- example
select verdict, reason from pgqueue.explain_duplicates(array[:'id']::uuid[]);
