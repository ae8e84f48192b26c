-- A task that has a fairness key and is not due yet belongs in the timer lane 't' of task_claim_idx (see _lane). In earlier schemas,
-- run_now could postpone such a task but leave it in its key's lane, 'k<key>', which sorts before 't'. This step moves those tasks to the
-- timer lane, reading 10,000 tasks per call.
declare
	v_now timestamptz := pgqueue._now();
	v_namespace text := p_position ->> 0;
	v_after uuid := p_position ->> 1;
	v_ids uuid[];
begin
	if v_after is null then
		select min(t.namespace) into v_namespace from pgqueue.task_live t where t.namespace > coalesce(v_namespace, '');
		return case when v_namespace is not null then jsonb_build_array(v_namespace, pgqueue._min_id_at('epoch')) end;
	end if;
	select (array_agg(t.id order by t.id))[10000], array_agg(t.id) filter (where t.lane < 't' and t.run_after > v_now) into v_after, v_ids
	from (
		select o.id, o.lane, o.run_after from pgqueue.task_live o where o.namespace = v_namespace and o.id > v_after order by o.id limit 10000
	) t;
	if v_ids is not null then
		update pgqueue.task_live t
		set lane = 't', requeued_at = v_now
		where t.namespace = v_namespace and t.id = any (v_ids) and t.status = 'READY' and t.lane < 't';
	end if;
	return jsonb_build_array(v_namespace, v_after);
end
