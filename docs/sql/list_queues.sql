select pgqueue.enqueue('send_mail', queue => 'mail');
select pgqueue.enqueue('report');
-- example
select q as queue, pgqueue.count_startable(array[q]) from pgqueue.list_queues() q;
