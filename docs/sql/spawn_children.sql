select pgqueue.enqueue('album', '{"photos": 2}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select ordinal, disposition from pgqueue.spawn_children(:'id', :lease_number, 'resize', '[
	{"task_name": "resize", "payload": 1},
	{"task_name": "resize", "payload": 2}
]');
