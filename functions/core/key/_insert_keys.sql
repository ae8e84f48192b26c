-- Inserts the active keys of a batch, in byte order. Raises unique_violation unless all of them are new.
create or replace function pgqueue._insert_keys(p_namespace text, p_ids uuid[], p_lock_keys uuid[])
returns void
language plpgsql
volatile
as $$
begin
	insert into pgqueue.unique_lock (namespace, key, task_id)
	select p_namespace, i.key, i.id from (select unnest(p_lock_keys), unnest(p_ids)) i (key, id)
	where i.key is not null and pgqueue._require_primary_key('pgqueue.unique_lock')
	order by i.key;
end
$$;
