select pgqueue.enqueue('album', '{"photos": 2}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select from pgqueue.spawn_children(:'id', :lease_number, 'resize', '[
	{"task_name": "resize", "payload": 1},
	{"task_name": "resize", "payload": 2}
]');
-- example
select state from pgqueue.await_children(:'id', :lease_number, 'resized', 'resize', timeout => '1 hour');
