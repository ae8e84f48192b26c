-- Pending tasks in one snapshot, in the order of their queue: those that run, and with $2 all others too.
select clock_timestamp(), t.id, t.status = 'RUNNING', t.run_after, coalesce(t.waits_for, ''), t.lease_number, t.started_at, coalesce(t.resource_keys, '{}')
from pgqueue.task t
where t.namespace = $1 and (t.status = 'RUNNING' or $2 and t.status = 'READY')
order by t.priority desc, t.run_after, t.id
