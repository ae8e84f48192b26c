select task_id as id from pgqueue.enqueue('send_code', expires_after => '5 minutes') \gset
-- example
select count(*) from pgqueue.list_past_expiry(array[:'id']::uuid[]);
