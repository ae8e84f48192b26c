select pgqueue.enqueue_many('[{"task_name": "pay"}, {"task_name": "ship", "after": [1]}]');
select id from pgqueue.task_view where name = 'ship' \gset
-- example
select name, status, cardinality(members) as members from pgqueue.group_graph(:'id');
