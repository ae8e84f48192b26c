select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.enqueue('send_invoice', '{"order_id": 43}', max_attempts => 1);
select pgqueue.open_lease('worker 1', length => '30 seconds') as lease \gset
select pgqueue.claim(:'lease', max_tasks => 2);
set example.later = '1 minute';
-- example
-- A worker has missed heartbeats for a minute. One of its two tasks was on its last attempt.
select * from pgqueue.reap_lost();   -- repeat until it returns zeros
