select pgqueue.enqueue('send_invoice', delay => '1 hour');
-- example
select * from pgqueue.count_states() where tasks > 0;
