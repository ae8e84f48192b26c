-- The queues to notify of a task in p_queue that is due at p_run_after: those for which a worker will still be waiting then, unless they
-- are paused. Notifying is not free: all commits that notify, in the whole server, wait for one lock. _announce notifies of later tasks
-- as their time approaches.
-- The subquery keeps it to two lookups: a list of names may be planned as a scan of all queues.
create or replace function pgqueue._listened(p_namespace text, p_queue text, p_now timestamptz, p_run_after timestamptz)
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
