-- Returns the edges along which a retry of these tasks would revive dependent tasks, directly or through each other, or null if there are
-- none. A dependent task is revived with the member for which it was discarded, unless it has expired or its failure task has started.
create or replace function pgqueue._revived_dependents(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns pgqueue.wait_edge[]
language plpgsql
stable
as $$
declare
	v_members uuid[] := p_task_ids;
	v_found pgqueue.wait_edge[];
	v_edges pgqueue.wait_edge[];
begin
	loop
		v_found := pgqueue._memberships(p_namespace, v_members, true, false, null, null);
		exit when v_found is null;
		select array_agg(e) into v_found
		from unnest(v_found) e
		cross join lateral (
			select o.status, pgqueue._waits(o.waits_for, o.also_waits_for) as waits from pgqueue.task o
			where o.namespace = p_namespace and o.id = e.task_id
			limit 1
		) t
		where t.status = 'DISCARDED' and pgqueue._member_wait(e.awaited_id) = any (t.waits);
		select array_agg(e), array_agg(e.task_id) into v_found, v_members
		from unnest(v_found) e
		cross join lateral pgqueue._retry_obstacles(p_namespace, e.task_id, p_now) o
		where not (o.impossible or o.expired or o.compensated) and e.task_id not in (select k.task_id from unnest(v_edges) k);
		v_edges := v_edges || v_found;
	end loop;
	return v_edges;
end
$$;
