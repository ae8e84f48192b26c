select pgqueue.enqueue('send_invoice', '{"order_id": 42}', queue => 'billing');
select pgqueue.open_lease('worker 1') as lease \gset
-- example
select pgqueue.pause_queue('billing');

-- The queue has a due task, but it cannot be claimed.
select count(*) from pgqueue.claim(:'lease', queues => '{billing}');
