-- Returns what the caller must pass to _notify for a task in p_queue that is due at p_run_after. The candidates are the workers of p_queue
-- and those of '*' (all queues). Notifications are sent only when needed, because all transactions that notify take the same server-wide
-- lock when they commit. A paused queue needs none.
--
-- Usually the result stands for the queue's waiters (see core/poll/README.md). They can change before the caller commits, so it takes a
-- lock that shows its transaction to later ones. The result is instead the queue's name, which wakes all of its workers, in these cases:
--
--   - A poll is testing that lock at this moment, or the waiters have changed since the caller's snapshot.
--   - An idle worker that calls claim has registered until queue.waiting_until. If the task is due after that time, it is notified later,
--     when _register_waiter extends the registration.
--
-- The subquery forces one index lookup per candidate. An IN list could be planned as a scan of all queues.
create or replace function pgqueue._queues_to_notify(p_namespace text, p_queue text, p_now timestamptz, p_run_after timestamptz)
returns setof text
language sql
stable
parallel unsafe
as $$
select w.target
from (
	select case when pg_try_advisory_xact_lock_shared({{ template "writer locks" }}, pgqueue._writer_lock(p_namespace, hashtext(p_queue)))
	then (
		select case when case q.xmax when '0' then false when q.xmin then false else pgqueue._was_replaced(q.tableoid, q.ctid) end
				then n.name
			when q.paused_at is not null then null
			when q.waiting_until > greatest(p_now, p_run_after) then n.name
			else pgqueue._waiters_to_wake(q.waiters, p_now, coalesce(p_run_after, p_now)) end
		from pgqueue.queue q
		where q.namespace = p_namespace and q.name between n.name and n.name
		order by q.name desc
		limit 1
	) else n.name end as target
	from (values (p_queue), ('*')) n (name)
	offset 0
) w
where w.target is not null
$$;
