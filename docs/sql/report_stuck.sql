select pgqueue.enqueue('send_invoice', '{"order_id": 42}', timeout => '1 millisecond');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select pgqueue.report_stuck(:'lease', array[:'id']::uuid[], array[:lease_number]);
