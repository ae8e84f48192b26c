-- Takes a key away from a task that is settled or gone. If an operator has retried older tasks beside it (see retry), the first of them that is
-- still pending gets the key; otherwise p_task_id gets it (null: nobody does, and the row stays as it is).
-- Returns true when p_task_id has the key. False: such an older task has it, or the key or its holder has changed meanwhile. The caller then looks
-- again.
--
-- It locks the key's row, then the holder's. retry() locks the key's row too before it makes a task READY, so the first look at the status finds
-- such a holder. The second look, in the update, is for a status that something else has written in between.
create or replace function pgqueue._take_over(p_namespace text, p_key uuid, p_holder_id uuid, p_task_id uuid)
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
