select pgqueue.declare_task('refund');
select pgqueue.declare_task('order', on_failure => 'refund');
select pgqueue.enqueue('order', '{"order_id": 42}', max_attempts => 1);
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.save_step(:'id', :lease_number, 'charge', '"ch_1"');
select pgqueue.fail(:'id', :lease_number, 'out of stock');
-- example
select failure_task_status, failure_task_started from pgqueue.list_failure_links(array[:'id']::uuid[]);
