select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
-- example
-- The task is running, so its worker is notified at the next heartbeat.
select pgqueue.cancel(:'id');
