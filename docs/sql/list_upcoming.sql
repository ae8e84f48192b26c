select pgqueue.enqueue('send_invoice', delay => '1 hour');
-- example
select * from pgqueue.list_upcoming(future_only => true);
