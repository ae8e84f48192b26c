-- For find_tasks: returns the tasks p_task_ids, which match a spelling of p_key, without those that have it for other values.
-- p_hashes, p_task_names: see _search_spellings. p_statuses: those that the search selects, or null for all.
--
-- Callers act on what a search finds, so it raises an error if the key names tasks with different values. Successful tasks do not count,
-- and discarded ones only if the search names that status. A later page may have the other task, so each spelling's holders and one of its
-- archived tasks count too.
create or replace function pgqueue._tasks_of_key(
	p_namespace text, p_key text, p_hashes uuid[], p_task_names text[], p_task_ids uuid[], p_statuses text[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_statuses constant text[] := coalesce(array_remove(p_statuses, 'SUCCESSFUL'), '{READY,RUNNING,FAILED,LOST}')
		|| case when p_statuses && '{RETRYING,SCHEDULED,BLOCKED}' then array['READY'] end;
	v_ids uuid[];
	v_task record;
	v_values text;
	v_first_values text;
	v_first_id uuid;
	v_first_key text;
	y pgqueue.task_type;
begin
	select array_agg(distinct i.id) into v_ids
	from (
		select unnest(l.ids) from unnest(p_hashes) k (hash)
		cross join lateral (
			select u.task_id || u.beside as ids from pgqueue.unique_lock u
			where u.namespace = p_namespace and u.key between k.hash and k.hash
			order by u.key desc limit 1
		) l
		union all
		select h.id from unnest(p_hashes) k (hash)
		cross join lateral (
			select n.id
			from (
				select t.id, t.status from pgqueue.task_history t where t.namespace = p_namespace and t.lock_key between k.hash and k.hash
				order by t.lock_key desc limit 100
			) n
			where n.status::text = any (v_statuses)
			limit 1
		) h
		union all
		select unnest(p_task_ids)
	) i (id);
	for v_task in
		select a.*
		from (
			select t.*, p_task_names[array_position(p_hashes, t.lock_key)] as type_name, bool_or(t.active_key <> p_key) over () as mixed
			from unnest(v_ids) i (id)
			cross join lateral (
				select o.id, o.status, o.lock_key, o.active_key, o.payload, o.created_at from pgqueue.task o
				where o.namespace = p_namespace and o.id = i.id
				limit 1
			) t
			where t.lock_key = any (p_hashes) and (t.status::text = any (v_statuses) or t.id = any (p_task_ids))
		) a
		where a.mixed
		order by a.type_name, a.id
	loop
		if y.name is distinct from v_task.type_name then
			select t.* into y from pgqueue.task_type t where t.namespace = p_namespace and t.name = v_task.type_name;
			v_first_values := null;
		end if;
		v_values := case when length(v_task.active_key) > length(p_key) then v_task.active_key
			else pgqueue._key_values(y, 'active_key', v_task.active_key, v_task.payload, v_task.created_at) end;
		if length(v_task.active_key) < length(p_key) and v_values <> p_key then
			p_task_ids := array_remove(p_task_ids, v_task.id);
		elsif v_task.status::text <> all (v_statuses) then
			continue;
		elsif v_first_values is null then
			select v_values, v_task.id, v_task.active_key into v_first_values, v_first_id, v_first_key;
		elsif v_values <> v_first_values then
			perform pgqueue._raise(pgqueue._ambiguous_key(y.name, 'active_key', p_key, array[v_first_id, v_task.id],
				array[v_first_key, v_task.active_key]));
		end if;
	end loop;
	return p_task_ids;
end
$$;
