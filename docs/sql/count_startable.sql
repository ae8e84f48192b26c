select pgqueue.declare_scope('smtp', capacity => 2);
select pgqueue.enqueue('send_mail', queue => 'mail', resource_keys => '{smtp}') from generate_series(1, 5);
select pgqueue.enqueue('report');
-- example
select pgqueue.count_startable('{mail}') as mail, pgqueue.count_startable() as all_queues;
