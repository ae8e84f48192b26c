-- For find_tasks: returns the hashes under which tasks may have the active key p_key, with the type of each in task_names. For a null
-- p_task_name, it covers the types that may have other spellings or share their keys. respelled: whether any hash is of another spelling.
create or replace function pgqueue._search_spellings(
	p_namespace text, p_task_name text, p_key text, out hashes uuid[], out task_names text[], out respelled boolean)
returns record
language plpgsql
stable
as $$
declare
	y pgqueue.task_type;
	v_keys text[];
begin
	respelled := false;
	for y in
		select t.* from pgqueue.task_type t where t.namespace = p_namespace and t.name = p_task_name
		union all
		select t.* from pgqueue.task_type t
		where t.namespace = p_namespace and p_task_name is null
			and (num_nonnulls(t.active_key_template, t.former_keys, t.key_name) > 0 or t.active_selector is not null and p_key like '%.%0')
	loop
		v_keys := pgqueue._key_spellings(y, 'active_key', p_key);
		hashes := hashes || array(select pgqueue._lock_key(coalesce(y.key_name, y.name), k) from unnest(v_keys) k);
		task_names := task_names || array_fill(y.name::text, array[cardinality(v_keys)]);
		respelled := respelled or cardinality(v_keys) > 1;
	end loop;
	if hashes is null and p_task_name is not null then
		hashes := array[pgqueue._lock_key(p_task_name, p_key)];
	end if;
end
$$;
