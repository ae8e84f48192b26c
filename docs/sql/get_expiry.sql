select task_id as id from pgqueue.enqueue('send_code', expires_after => '5 minutes') \gset
-- example
select expires_at, expired from pgqueue.get_expiry(:'id');
