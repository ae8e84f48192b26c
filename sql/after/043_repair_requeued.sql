-- find_tasks looks for retrying and suspended tasks among those with a requeued_at, which tasks from before schema 18 lack. This step sets
-- it, reading 10,000 tasks per call.
declare
	v_now timestamptz := pgqueue._now();
	v_namespace text := p_position ->> 0;
	v_after uuid := (p_position ->> 1)::uuid;
	v_ids uuid[];
begin
	if v_after is null then
		select min(t.namespace) into v_namespace from pgqueue.task_live t where t.namespace > coalesce(v_namespace, '');
		return case when v_namespace is not null then jsonb_build_array(v_namespace, pgqueue._min_id_at('epoch')) end;
	end if;
	select (array_agg(t.id order by t.id))[10000], array_agg(t.id) filter (where t.unmarked) into v_after, v_ids
	from (
		select o.id,
			o.claimable and o.requeued_at is null and (o.attempt > 0 or o.earlier_failures > 0 or o.suspended_in is not null) as unmarked
		from pgqueue.task_live o where o.namespace = v_namespace and o.id > v_after order by o.id limit 10000
	) t;
	if v_ids is not null then
		update pgqueue.task_live t set requeued_at = v_now where t.namespace = v_namespace and t.id = any (v_ids) and t.requeued_at is null;
	end if;
	return jsonb_build_array(v_namespace, v_after);
end
