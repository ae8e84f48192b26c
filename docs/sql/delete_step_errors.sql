select pgqueue.enqueue('order', '{"order_id": 42}', active_key => '42');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.save_step_error(:'id', :lease_number, 'card', '{"message": "declined"}');
-- example
select pgqueue.delete_step_errors(:'id', :lease_number, '{card}');
