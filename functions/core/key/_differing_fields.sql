-- Returns the names of the fields in which p_request differs from the first request that used its window key.
--
-- unique_window stores only a hash of the first request (p_fingerprint). So the function rebuilds that request from its task (p_task_id),
-- and verifies the result against the hash. It returns null if the task has been pruned or does not match the hash, for example because a
-- later enqueue replaced the task's payload.
create or replace function pgqueue._differing_fields(p_namespace text, p_request pgqueue._request, p_fingerprint bytea, p_task_id uuid)
returns text[]
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y pgqueue.task_type;
	v_first pgqueue._request;
	v_task record;
	v_delay interval;
	v_stored jsonb;
begin
	select t.payload, t.metadata, t.queue, t.priority, t.active_key, t.resource_keys, t.fairness_key, t.sequence_key, t.scheduled_at,
		t.created_at
	into v_task
	from pgqueue.task t
	where t.namespace = p_namespace and t.id = p_task_id;
	if not found then
		return null;
	end if;
	v_stored := to_jsonb(v_task) - '{scheduled_at,created_at}'::text[];
	select t.* into y from pgqueue.task_type t where t.namespace = p_namespace and t.name = r.task_name;
	if v_task.active_key = any (pgqueue._payload_spellings(y, 'active_key', r.active_key, r.payload)) then
		r := pgqueue._with_spellings(p_namespace, r, array[v_task.active_key]);
	end if;
	r.task_name := coalesce(y.key_name, r.task_name);
	v_first := jsonb_populate_record(r, v_stored);
	v_delay := v_task.scheduled_at - v_task.created_at;
	-- The task does not record whether its start was requested as run_after, as a delay or not at all, and a delay of '1 day' gives a
	-- different fingerprint from '24 hours'. So try each form until the fingerprint matches.
	for v_first.run_after, v_first.delay in
		values (r.run_after, r.delay), (null, null), (v_task.scheduled_at, null), (null, v_delay),
			(null, pgqueue._normalize_interval(v_delay))
	loop
		continue when pgqueue._fingerprint(v_first) <> p_fingerprint;
		return array(
			select f.key
			from jsonb_each(v_stored || jsonb_build_object('run_after', v_first.run_after, 'delay', v_first.delay)) f
			where pgqueue._fingerprint(jsonb_populate_record(r, jsonb_build_object(f.key, f.value))) <> r.fingerprint
			order by f.key collate "C");
	end loop;
	return null;
end
$$;
