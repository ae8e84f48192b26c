select pgqueue.enqueue_many('[{"task_name": "pay"}, {"task_name": "ship", "after": [1]}]');
select id from pgqueue.task_view where name = 'ship' \gset
-- example
-- If next_id is not null, the workflow has more tasks than max_tasks.
select (select count(*) from pgqueue.discard_many(f.task_ids)) as discarded, f.next_id
from pgqueue.find_tasks(workflow => :'id', failure_tasks => false, max_tasks => 250000) f;
