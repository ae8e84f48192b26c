select pgqueue.declare_scope('api:acme', rate => 1, per => '1 minute');
select pgqueue.enqueue('sync_orders', '{"tenant_id": 42}', resource_keys => '{api:acme}') from generate_series(1, 2);
select pgqueue.open_lease('worker 1', '10 minutes') as lease \gset
select pgqueue.claim(:'lease', max_tasks => 2);
set example.later = '61 seconds';
-- example
-- The limit is one task per minute. The next task can be claimed once wake_step has woken it.
select count(*) from pgqueue.claim(:'lease');
select pgqueue.wake_step();
select count(*) from pgqueue.claim(:'lease');
