select pgqueue.open_lease('worker 1') as lease \gset
select pgqueue.enqueue('remind', delay => '10 seconds');
-- example
select pgqueue.next_due(:'lease') <= '10 seconds' as soon;
