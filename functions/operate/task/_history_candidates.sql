-- Returns the IDs of the archived tasks that find_tasks must check, newest first, if an index narrows them down to a small set. A set is
-- small if it has at most v_max_by_key tasks when it comes from the index on the active key, or at most v_max_by_type tasks when it comes
-- from the index on queue, type and status.
-- For a larger set the function returns null, and find_tasks scans the history in ID order instead. The reason is that neither index is in
-- ID order, so using one means reading all its matches again for every page of results.
-- p_lock_keys: the hashes of p_active_key from _search_spellings. They also match the types that share that key.
create or replace function pgqueue._history_candidates(
	p_namespace text, p_statuses text[], p_task_name text, p_queue text, p_active_key text, p_lock_keys uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_max_by_type constant integer := 2000;
	v_max_by_key constant integer := 20000;
	v_queues text[];
	v_names text[];
	v_statuses pgqueue.task_status[];
	v_tasks numeric;
	v_keys uuid[];
	v_ids uuid[];
begin
	if not p_statuses && '{SUCCESSFUL,FAILED,LOST,DISCARDED}' then
		return array[]::uuid[];
	end if;
	select array_agg(c.queue), array_agg(c.name), array_agg(c.status), coalesce(sum(c.tasks), 0),
		array_agg(distinct k.key) filter (where p_active_key is not null)
	into v_queues, v_names, v_statuses, v_tasks, v_keys
	from pgqueue._archived c
	cross join lateral (
		select pgqueue._lock_key(
			coalesce((select y.key_name from pgqueue.task_type y where y.namespace = p_namespace and y.name = c.name), c.name),
			p_active_key) as key
	) k
	where c.namespace = p_namespace and c.status::text = any (p_statuses)
		and (c.name = coalesce(p_task_name, c.name) or k.key = any (p_lock_keys))
		and c.queue = coalesce(p_queue, c.queue);
	if p_active_key is not null then
		select coalesce(array_agg(f.id order by f.id desc), '{}') into v_ids
		from (
			select h.id
			from (select distinct unnest(v_keys || p_lock_keys)) k (key)
			cross join lateral (
				select t.id from pgqueue.task_history t where t.namespace = p_namespace and t.lock_key between k.key and k.key
				order by t.lock_key
			) h
			limit v_max_by_key + 1
		) f;
		if cardinality(v_ids) <= v_max_by_key then
			return v_ids;
		end if;
	end if;
	if v_tasks > v_max_by_type then
		return null;
	end if;
	select coalesce(array_agg(h.id order by h.id desc), '{}') into v_ids
	from unnest(v_queues, v_names, v_statuses) k (queue, name, status)
	cross join lateral (
		select t.id
		from pgqueue.task_history t
		where t.namespace = p_namespace and t.queue = k.queue and t.name = k.name and t.status = k.status and t.kept_for is null
		order by t.finished_at
	) h;
	if cardinality(v_ids) < v_tasks then
		-- The query above found fewer tasks than _archived counts. It uses task_history_age_idx, which omits the tasks that are exempt from
		-- pruning (kept_for is set), so read those separately.
		v_ids := v_ids || array(
			select t.id from pgqueue.task_history t
			where t.namespace = p_namespace and t.kept_for is not null and t.queue = any (v_queues) and t.name = any (v_names)
				and t.status = any (v_statuses)
			order by t.kept_for);
		v_ids := array(select i from unnest(v_ids) i order by i desc);
	end if;
	return v_ids;
end
$$;
