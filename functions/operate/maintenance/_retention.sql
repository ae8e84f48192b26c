-- Returns how long a task is kept after it has ended with p_status. The setting of its type takes precedence, then that of its queue, then
-- that of its namespace, and then the default. Pass '' as p_task_name and p_queue to get the namespace's value. The result is a one-row
-- table, because PostgreSQL inlines a function that reads a table only if it returns a set.
create or replace function pgqueue._retention(p_namespace text, p_status pgqueue.task_status, p_task_name text, p_queue text)
returns table (length interval)
language sql
stable
parallel safe
as $$
select case when p_status = 'SUCCESSFUL' then coalesce(y.retention, q.retention, n.retention, interval '7 days')
	else coalesce(y.failed_retention, q.failed_retention, n.failed_retention, interval '30 days') end
from (values (1)) one (row)
left join pgqueue.retention y on y.namespace = p_namespace and y.task_name = p_task_name and y.queue = ''
left join pgqueue.retention q on q.namespace = p_namespace and q.task_name = '' and q.queue = p_queue
left join pgqueue.retention n on n.namespace = p_namespace and n.task_name = '' and n.queue = ''
$$;
