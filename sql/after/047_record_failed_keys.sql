-- Gives the unsuccessful tasks from before schema 47 their rows in failed_key. It reads 5,000 archived tasks per call. A namespace's first
-- call takes the finished tasks that are not archived, so that none is missed by being archived meanwhile.
declare
	v_namespace text := p_position ->> 0;
	v_after uuid := (p_position ->> 1)::uuid;
	v_tasks pgqueue._keyed_task[];
begin
	if v_after is null then
		select min(t.namespace) into v_namespace from pgqueue.task t where t.namespace > coalesce(v_namespace, '');
		if v_namespace is null or pgqueue._is_subscriber() then
			return null;
		end if;
		v_after := '00000000-0000-0000-0000-000000000000';
		select array_agg(row(t.id, t.lock_key, pgqueue._payload_time(t.requested_at, t.id, t.generation, t.created_at))::pgqueue._keyed_task)
		into v_tasks
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.lease_id is not null and t.lock_key is not null and t.status in ('FAILED', 'LOST', 'DISCARDED');
	else
		select (array_agg(t.id order by t.id))[5000],
			array_agg(row(t.id, t.lock_key, t.payload_time)::pgqueue._keyed_task) filter (where t.lock_key is not null)
		into v_after, v_tasks
		from (
			select o.id, o.lock_key, pgqueue._payload_time(o.requested_at, o.id, o.generation, o.created_at) as payload_time
			from pgqueue.task_history o
			where o.namespace = v_namespace and o.status <> 'SUCCESSFUL' and o.id > v_after
			order by o.id
			limit 5000
		) t;
	end if;
	perform pgqueue._record_failed_keys(v_namespace, v_tasks);
	return jsonb_build_array(v_namespace, v_after);
end
