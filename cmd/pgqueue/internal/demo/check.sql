-- Counts the tasks and the inconsistencies in the database at the end of the demo, for comparison with the enqueue receipts.
-- $1: the namespace. $2: every task ID that a receipt or a conflict error named. $3: the task IDs of the CREATED receipts.
-- The column "doubled" counts the active keys for which a pending task is missing from the key's row in unique_lock. See progress.sql.
select
	t.tasks, t.successful, t.failed, t.lost, t.discarded, t.pending,
	a.failed - t.failed as retried, a.lost as reaped,
	(
		select count(distinct k.lock_key) from pgqueue.task k
		where k.namespace = $1::text and k.lock_key is not null and k.status in ('READY', 'RUNNING') and not exists (
			select from pgqueue.unique_lock l where l.namespace = $1::text and l.key = k.lock_key and k.id = any (l.task_id || l.beside))
	) as doubled,
	(
		select count(*) from unnest($2::text[]) r (id)
		where not exists (select from pgqueue.task where namespace = $1::text and task.id = r.id::uuid)
	) as missing,
	(
		select count(*) from pgqueue.task
		where namespace = $1::text and not exists (select from unnest($3::text[]) r (id) where r.id::uuid = task.id)
	) as unknown,
	(
		select count(*) from pgqueue.unique_window w
		where w.namespace = $1::text and not exists (select from pgqueue.task where namespace = $1::text and task.id = w.task_id)
	) as windows_to_nothing
from (
	select
		count(*) as tasks,
		count(*) filter (where status = 'SUCCESSFUL') as successful,
		count(*) filter (where status = 'FAILED') as failed,
		count(*) filter (where status = 'LOST') as lost,
		count(*) filter (where status = 'DISCARDED') as discarded,
		count(*) filter (where status in ('READY', 'RUNNING')) as pending
	from pgqueue.task where namespace = $1::text
) t, (
	select
		count(*) filter (where outcome = 'FAILED') as failed,
		count(*) filter (where outcome = 'LOST') as lost
	from pgqueue.attempt where namespace = $1::text
) a
