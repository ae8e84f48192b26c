select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.complete(:'id', :lease_number);
select pgqueue.enqueue('send_invoice', '{"order_id": 43}');
select pgqueue.claim(:'lease');
set example.later = '8 days';
-- example
-- One task completed eight days ago. Another's worker has sent no heartbeat since.
select * from pgqueue.maintain();
