-- Transfers an active key from a holder that is settled or deleted. unique_lock.beside lists other tasks with this key, such as a running
-- task whose LATEST follower took the key. The first pending task in that list inherits the key. If there is none, p_task_id gets the key,
-- and if p_task_id is null, the row keeps its holder.
-- Returns true if p_task_id has the key. False means that another task inherited it, or that the key or its holder changed concurrently.
-- The caller must then read the key again.
--
-- It locks the key's row, then the holder's. The public function `retry` also locks the key's row before it makes a task READY, so the
-- first status check below sees a holder that was retried. The second check, in the update, covers any other write to the status in
-- between.
create or replace function pgqueue._transfer_key(p_namespace text, p_key uuid, p_holder_id uuid, p_task_id uuid)
returns boolean
language plpgsql
volatile
as $$
declare
	v_beside uuid[];
begin
	select l.beside into v_beside
	from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
	for update;
	if not found then
		return false;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING');
	if found then
		return false;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id
	for no key update;
	if v_beside is not null then
		v_beside := array(
			select t.id
			from unnest(v_beside) with ordinality b (id, ordinal)
			join pgqueue.task_live t on t.namespace = p_namespace and t.id = b.id and t.status in ('READY', 'RUNNING')
			order by b.ordinal);
	end if;
	update pgqueue.unique_lock l
	set task_id = coalesce(v_beside[1], p_task_id, l.task_id), beside = nullif(v_beside[2:], '{}')
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
		and not exists (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING'));
	return found and v_beside[1] is null;
end
$$;
