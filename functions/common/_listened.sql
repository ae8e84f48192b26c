-- The queues to notify of a new task in p_queue: those for which a worker waits. Enqueues notify no others, because notifying is not free: all commits
-- that notify, in the whole server, wait for one lock. Every name is greater than '': the planner then reads one range of the index, which costs less here
-- than two look-ups.
create or replace function pgqueue._listened(p_namespace text, p_queue text, p_now timestamptz)
returns setof text
language sql
stable
parallel safe
as $$
select q.name
from pgqueue.queue q
where q.namespace = p_namespace and q.name > '' and q.name in (p_queue, '*') and q.waiting_until > p_now
$$;
