select pgqueue.enqueue('send_email') from generate_series(1, 3);
-- example
select pgqueue.set_audit_context('ada', 'duplicate campaign', selection => 'all of send_email');
select count(pgqueue.cancel(id))
from (select id from pgqueue.task_view where name = 'send_email' and status = 'READY') chosen;
select actor, action, reason, selection, count from pgqueue.list_audit();
