-- Returns the queues to notify about a task in p_queue that is due at p_run_after. The candidates are p_queue and '*' (all queues).
-- Notifications are sent only when needed, because all transactions that notify take the same server-wide lock when they commit.
--
-- An idle worker registers for a queue's notifications until the time in queue.waiting_until. A candidate is returned only if it is not
-- paused and that time is later than both p_now and p_run_after. If the task is due after that time, the workers are notified later, when
-- _register_waiter extends the registration past the due time.
--
-- The subquery forces one index lookup per candidate. An IN list could be planned as a scan of all queues.
create or replace function pgqueue._queues_to_notify(p_namespace text, p_queue text, p_now timestamptz, p_run_after timestamptz)
returns setof text
language sql
stable
parallel safe
as $$
select n.name
from (values (p_queue), ('*')) n (name)
where (
	select q.waiting_until > greatest(p_now, p_run_after) and q.paused_at is null
	from pgqueue.queue q
	where q.namespace = p_namespace and q.name between n.name and n.name
	order by q.name desc
	limit 1)
$$;
