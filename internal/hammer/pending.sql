-- Returns the RUNNING tasks of namespace $1 and, if $2 is true, also its READY tasks, sorted by priority and due time. A single query reads
-- them all, so that they come from one snapshot.
select clock_timestamp(), t.id, t.status = 'RUNNING', t.run_after, coalesce(t.waits_for, ''), t.lease_number, t.started_at, coalesce(t.resource_keys, '{}')
from pgqueue.task t
where t.namespace = $1 and (t.status = 'RUNNING' or $2 and t.status = 'READY')
order by t.priority desc, t.run_after, t.id
