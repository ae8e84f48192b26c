select task_id as id from pgqueue.enqueue('send_email') \gset
set pgqueue.actor = 'ada';
set pgqueue.reason = 'wrong address';
select pgqueue.discard(:'id');
-- example
select acted_at, actor, action, reason from pgqueue.list_task_actions(:'id');
