select pgqueue.enqueue('send_invoice', '{"order_id": 42}', max_attempts => 1);
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.fail(:'id', :lease_number, 'no such address');
select pgqueue.enqueue('send_invoice', '{"order_id": 43}');
-- example
-- Until next_id is null, repeat with before => next_id.
select * from pgqueue.find_tasks(statuses => '{FAILED,LOST}', task_name => 'send_invoice');

-- With task details:
select t.id, t.status, t.attempt, t.last_error, f.next_id
from pgqueue.find_tasks(statuses => '{FAILED,LOST}') f, pgqueue.list_tasks(f.task_ids) t;
