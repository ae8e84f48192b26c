select pgqueue.enqueue('album', '{"photos": 2}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select from pgqueue.spawn_children(:'id', :lease_number, 'resize', '[
	{"task_name": "resize", "payload": 1},
	{"task_name": "resize", "payload": 2}
]');
select pgqueue.complete(c.id, c.lease_number, '"1.jpg"') from pgqueue.claim(:'lease', max_tasks => 1) c;
-- example
select step, ordinal, status, result from pgqueue.list_children(:'id');
