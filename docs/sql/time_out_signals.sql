select pgqueue.enqueue('order', '{"order_id": 42}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select * from pgqueue.save_step(:'id', :lease_number, 'charge', '"ch_1"');
select * from pgqueue.await_signal(:'id', :lease_number, 'paid', timeout => '1 hour');
select pgqueue.snooze(:'id', :lease_number, '1 hour');
-- example
-- Until next_id is null, repeat with before => next_id.
select (select count(*) from pgqueue.time_out_signals(f.task_ids, 'paid') where outcome = 'CHANGED') as timed_out, f.next_id
from pgqueue.find_tasks(awaited_signal => 'paid', max_tasks => 10000) f;
