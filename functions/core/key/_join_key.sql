-- Lists a retried task beside the holder of its active key, so that it can inherit the key. _reacquire_key has locked the row.
create or replace function pgqueue._join_key(p_namespace text, p_key uuid, p_holder_id uuid, p_task_id uuid)
returns void
language plpgsql
volatile
as $$
begin
	update pgqueue.unique_lock l
	set beside = array_remove(l.beside, p_task_id) || p_task_id
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id;
end
$$;
