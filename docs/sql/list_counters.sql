select pgqueue.enqueue('send_mail', queue => 'mail');
select pgqueue.discard((pgqueue.enqueue('report')).task_id);
-- example
select queue, task_name, successful_total, discarded_total from pgqueue.list_counters();
