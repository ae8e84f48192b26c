-- Counts the tasks by state, for the demo's live display. $1: the namespace.
-- retried: failed attempts after which the task returned to READY.
-- reaped: attempts that were lost because their worker's lease expired.
-- doubled: the number of active keys that violate uniqueness, which must always be 0. A key is counted if one of its pending tasks is not
-- listed in the key's row in unique_lock. In the demo, that row lists only one task, so any key with two pending tasks is counted.
select
	t.ready, t.scheduled, t.running, t.settled, a.failed - t.failed as retried, a.lost as reaped,
	(
		select count(distinct k.lock_key) from pgqueue.task k
		where k.namespace = $1::text and k.lock_key is not null and k.status in ('READY', 'RUNNING') and not exists (
			select from pgqueue.unique_lock l where l.namespace = $1::text and l.key = k.lock_key and k.id = any (l.task_id || l.beside))
	) as doubled
from (
	select
		count(*) filter (where status = 'READY' and run_after <= clock_timestamp()) as ready,
		count(*) filter (where status = 'READY' and run_after > clock_timestamp()) as scheduled,
		count(*) filter (where status = 'RUNNING') as running,
		count(*) filter (where status not in ('READY', 'RUNNING')) as settled,
		count(*) filter (where status = 'FAILED') as failed
	from pgqueue.task where namespace = $1::text
) t, (
	select
		count(*) filter (where outcome = 'FAILED') as failed,
		count(*) filter (where outcome = 'LOST') as lost
	from pgqueue.attempt where namespace = $1::text
) a
