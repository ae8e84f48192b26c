-- Deletes a random task with status $2 directly from the table, bypassing pgqueue's functions. Applications should not do this, but the
-- stress test checks that the limits of resource keys still work afterwards.
delete from pgqueue.task t
where t.namespace = $1 and t.id = (
	select p.id from pgqueue.task p where p.namespace = $1 and p.status = $2::pgqueue.task_status order by random() limit 1)
