-- The key is the order number, 42.
select pgqueue.declare_task('send_invoice', queue => 'billing', max_attempts => 5, active_key_selector => '$.order_id');

select disposition, queue from pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select disposition, queue from pgqueue.enqueue('send_invoice', '{"order_id": 42}');

-- A payload without the key is rejected with PQ004.
select disposition from pgqueue.enqueue('send_invoice', '{}');
