select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
select count(*) as lease_lost from pgqueue.hand_back(array[:'id']::uuid[], array[:lease_number]);
select status, attempt from pgqueue.get_task(:'id');
