select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select pgqueue.complete(:'id', :lease_number, result => '{"sent": true}');

-- The task has finished, so a second outcome is ignored.
select pgqueue.complete(:'id', :lease_number);
