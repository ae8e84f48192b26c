-- Returns the task that holds the active key of the task p_task_id at p_now, or null if the key is free. That is the first pending task
-- that the key's row lists, even if the key has not been handed over yet (see _transfer_key). Returns no row if the key has none.
create or replace function pgqueue._holder_of_task(p_namespace text, p_task_id uuid, p_now timestamptz)
returns setof uuid
language sql
stable
as $$
select ({{ template "first pending task of key" "l.ids" }})
from (select o.lock_key from pgqueue.task_live o where o.namespace = p_namespace and o.id = p_task_id limit 1) t
cross join lateral (
	select u.task_id || u.beside as ids from pgqueue.unique_lock u where u.namespace = p_namespace and u.key = t.lock_key limit 1
) l
$$;
