select pgqueue.enqueue('order', '{"order_id": 42}', active_key => '42');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select disposition from pgqueue.send_signal('paid', '{"amount": 100}', task_name => 'order', active_key => '42');
select disposition from pgqueue.send_signal('paid', '{"amount": 100}', task_name => 'order', active_key => '42');
