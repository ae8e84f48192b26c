select pgqueue.enqueue('send_code', expires_at => '2000-01-01Z');
select pgqueue.wake_step();
-- example
select * from pgqueue.count_expired();
