-- Fills in group_member.state for existing members, 1,000 per call. It also repairs the inconsistencies that schema version 4 could leave
-- in the groups of those members.
declare
	v_none constant uuid := '00000000-0000-0000-0000-000000000000';
	v_now timestamptz := pgqueue._now();
	v_namespace text := p_position ->> 'namespace';
	v_after_group uuid := coalesce((p_position ->> 'group')::uuid, v_none);
	v_after_task uuid := coalesce((p_position ->> 'task')::uuid, v_none);
	v_groups uuid[];
	v_members uuid[];
	v_gone uuid[];
	v_ready uuid[];
	v_id uuid;
	v_waits text[];
	v_progress record;
begin
	select array_agg(m.group_id), array_agg(m.task_id) into v_groups, v_members
	from (
		select o.group_id, o.task_id
		from pgqueue.group_member o
		where o.namespace = coalesce(v_namespace, '') and (o.group_id, o.task_id) > (v_after_group, v_after_task)
		order by o.group_id, o.task_id
		limit 1000
	) m;
	if v_groups is null then
		select min(m.namespace) into v_namespace from pgqueue.group_member m where m.namespace > coalesce(v_namespace, '');
		return case when v_namespace is not null then jsonb_build_object('namespace', v_namespace) end;
	end if;
	select array_agg(g.id) filter (where t.status is null), coalesce(array_agg(g.id) filter (where t.status = 'READY'), '{}')
	into v_gone, v_ready
	from (select distinct u from unnest(v_groups) u) g (id)
	left join lateral (select o.status from pgqueue.task o where o.namespace = v_namespace and o.id = g.id limit 1) t on true;
	-- Delete the groups whose waiting task is gone. With a retention of 0, schema 4 deleted that task but left its rows in group_member.
	perform pgqueue._delete_groups(v_namespace, v_gone);
	perform pgqueue._record_members(v_namespace, array(select distinct u from unnest(v_members) u), 10000);
	perform pgqueue._defer_group_check(v_namespace, v_ready, false);
	foreach v_id in array v_ready loop
		select pgqueue._waits(t.waits_for, t.also_waits_for) into v_waits
		from pgqueue.task t
		where t.namespace = v_namespace and t.id = v_id and t.status = 'READY' and t.started_at is null
		for no key update;
		continue when not found;
		perform pgqueue._mark_if_large(v_namespace, v_id);
		v_progress := pgqueue._group_progress(v_namespace, v_id);
		if pgqueue._find_wait(v_waits, 'group') is not null then
			-- Restore the task's scheduled start time. Schema 4 overwrote run_after when a member of the task's group was retried.
			update pgqueue.task t
			set run_after = t.scheduled_at
			where t.namespace = v_namespace and t.id = v_id and t.lease_number > 0 and t.scheduled_at > greatest(t.run_after, v_now);
		elsif v_progress.pending then
			-- The task has pending members but is not waiting for its group, so add that wait. In schema 4 this could happen in two ways:
			-- - An enqueue in LATEST mode made the task wait for an older task, and dropped the wait for its "after" dependencies. Its
			--   first wait is then of the kind 'task'. Make it wait for the members to succeed, which is the default for "after".
			-- - seal_group or a retry unblocked the task too early. Make it wait for the members to end, successfully or not.
			perform pgqueue._set_waits(v_namespace, v_id,
				v_waits || pgqueue._group_wait(v_id, case when pgqueue._is_wait(v_waits[1], 'task') then 'success' else 'end' end));
		end if;
	end loop;
	return jsonb_build_object('namespace', v_namespace, 'group', v_groups[cardinality(v_groups)], 'task', v_members[cardinality(v_members)]);
end
