-- Returns what the caller must pass to _notify for a task in p_queue that is due at p_run_after. The candidates are the workers of p_queue
-- and those of '*' (all queues). Notifications are sent only when needed, because all transactions that notify take the same server-wide
-- lock when they commit. A paused queue needs none.
--
-- An idle worker that calls claim registers for a queue's notifications until the time in queue.waiting_until. If that time is later than
-- both p_now and p_run_after, the result is the queue's name, which wakes all of its workers. If the task is due after that time, they are
-- notified later, when _register_waiter extends the registration past the due time. Without such workers, the result stands for the
-- queue's waiters (see "Waking one worker" in README.md).
--
-- The subquery forces one index lookup per candidate. An IN list could be planned as a scan of all queues.
create or replace function pgqueue._queues_to_notify(p_namespace text, p_queue text, p_now timestamptz, p_run_after timestamptz)
returns setof text
language sql
stable
parallel safe
as $$
select w.target
from (values (p_queue), ('*')) n (name)
cross join lateral (
	select case when q.paused_at is not null then null when q.waiting_until > greatest(p_now, p_run_after) then n.name
		else pgqueue._waiters_to_wake(q.waiters, p_now, coalesce(p_run_after, p_now)) end as target
	from pgqueue.queue q
	where q.namespace = p_namespace and q.name between n.name and n.name
	order by q.name using > -- desc, as in _enqueue
	limit 1
) w
where w.target is not null
$$;
