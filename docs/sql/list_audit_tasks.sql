select pgqueue.enqueue('send_email') from generate_series(1, 2);
select pgqueue.reschedule(id, priority => 5) from pgqueue.task_view;
select id as entry from pgqueue.list_audit() \gset
-- example
select t.name, a.acted_at, a.arguments
from pgqueue.list_audit_tasks(:'entry') a, pgqueue.get_task(a.task_id) t;
