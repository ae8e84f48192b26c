select pgqueue.open_lease('worker 1') as lease \gset
select pgqueue.enqueue('send_email');
select pgqueue.enqueue('remind', delay => '1 minute');
-- example
select name, next_poll <= '1 minute' as poll_soon from pgqueue.poll(:'lease', max_tasks => 10);
