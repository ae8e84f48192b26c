-- Passes the active keys of ended tasks on to other tasks, and returns the queues to notify. _on_ended calls this function if
-- _free_keys has left the row of a key, as it does in these cases:
-- - The key is held by a "follower": a newer task that was enqueued with on_duplicate => 'LATEST' and waits for the ended one.
-- - Several pending tasks share the key, for example because an operator retried an old task while a newer one held the key. Only one of
--   them is the holder, and the column unique_lock.beside lists the others.
--
-- The function first removes the ended tasks from unique_lock.beside. It then transfers each key that an ended task holds to the first
-- pending task in that list. Finally, it unblocks the ended tasks' followers. It skips locked rows.
create or replace function pgqueue._hand_over_keys(p_namespace text, p_tasks pgqueue._ended_task[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_keys uuid[];
	v_holders uuid[];
begin
	update pgqueue.unique_lock l
	set beside = nullif(array_remove(l.beside, h.task_id), '{}')
	from (
		select o.row_id, e.task_id
		from unnest(p_tasks) e
		cross join lateral (
			select u.ctid as row_id
			from pgqueue.unique_lock u
			where u.namespace = p_namespace and u.key = e.lock_key and e.task_id = any (u.beside)
				and pgqueue._lockable(u.xmin, u.xmax, u.tableoid, u.ctid)
			limit 1
			for update skip locked
		) o
	) h
	where l.namespace = p_namespace and l.ctid = h.row_id;
	select array_agg(h.key), array_agg(h.task_id) into v_keys, v_holders
	from unnest(p_tasks) e
	cross join lateral (
		select l.key, l.task_id
		from pgqueue.unique_lock l
		where l.namespace = p_namespace and l.key = e.lock_key and l.task_id = e.task_id and l.beside is not null
			and pgqueue._lockable(l.xmin, l.xmax, l.tableoid, l.ctid)
		limit 1
		for update skip locked
	) h;
	perform pgqueue._transfer_key(p_namespace, h.key, h.task_id, null) from unnest(v_keys, v_holders) h (key, task_id);
	return pgqueue._release_followers(p_namespace, array(select e.task_id from unnest(p_tasks) e where e.lock_key is not null));
end
$$;
