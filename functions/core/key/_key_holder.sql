-- Returns the task that holds the active key with the hash p_key at p_now, or null if the key is free. That is the first pending task that
-- the key's row lists, even if the key has not been handed over yet (see _transfer_key).
create or replace function pgqueue._key_holder(p_namespace text, p_key uuid, p_now timestamptz)
returns uuid
language plpgsql
stable
as $$
declare
	v_ids uuid[];
begin
	select u.task_id || u.beside into v_ids from pgqueue.unique_lock u where u.namespace = p_namespace and u.key between p_key and p_key
	order by u.key desc limit 1;
	return ({{ template "first pending task of key" "v_ids" }});
end
$$;
