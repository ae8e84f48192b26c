select pgqueue.enqueue('order', '{"order_id": 42}', active_key => '42');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select * from pgqueue.sleep(:'id', :lease_number, 'cool off', '1 hour');
select pgqueue.snooze(:'id', :lease_number, '1 hour');
