select pgqueue.open_lease('worker 1') as lease \gset
-- example
select pgqueue.drain_step(:'lease') as more;
select disposition from pgqueue.enqueue('send_invoice');
select pgqueue.drain_step(:'lease') as more;
