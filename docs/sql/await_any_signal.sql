select pgqueue.enqueue('order', '{"order_id": 42}', active_key => '42');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select state from pgqueue.await_any_signal(:'id', :lease_number, 'round 1', '{approved,rejected}', timeout => '0');
select disposition from pgqueue.send_signal('rejected', '"too expensive"', task_name => 'order', active_key => '42');
select * from pgqueue.await_any_signal(:'id', :lease_number, 'round 2', '{approved,rejected}', timeout => '1 day');
