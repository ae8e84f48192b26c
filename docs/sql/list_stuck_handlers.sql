select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.cancel(:'id');
select pgqueue.report_stuck(:'lease', array[:'id']::uuid[], array[:lease_number]);
-- example
select task_name, worker, cause from pgqueue.list_stuck_handlers();
