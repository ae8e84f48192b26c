-- Returns the active key and its hash with which a settled task is revived: the spelling that is in use for its values, or else its own,
-- p_key and p_hash.
create or replace function pgqueue._spelling_for_retry(
	p_namespace text, p_task_id uuid, p_task_name text, p_key text, p_hash uuid, out key text, out hash uuid)
returns record
language plpgsql
stable
as $$
declare
	r pgqueue._request;
	y pgqueue.task_type;
begin
	select t.* into y from pgqueue.task_type t
	where t.namespace = p_namespace and t.name = p_task_name
		and (num_nonnulls(t.active_key_template, t.former_keys) > 0 or t.active_selector is not null and p_key like '%.%0');
	if found and p_key is not null then
		select p_key, t.payload into r.active_key, r.payload from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id;
		key := pgqueue._spelling_in_use(p_namespace, r, y, 'active_key');
		hash := pgqueue._lock_key(coalesce(y.key_name, y.name), key);
	end if;
	key := coalesce(key, p_key);
	hash := coalesce(hash, p_hash);
end
$$;
