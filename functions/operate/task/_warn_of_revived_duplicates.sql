-- Warns if the retry of these tasks would revive dependent tasks whose key a newer, finished task has had. A pending one is reported by
-- _revive.
create or replace function pgqueue._warn_of_revived_duplicates(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns void
language plpgsql
stable
as $$
declare
	v_members uuid[] := p_task_ids;
	v_edges pgqueue.wait_edge[];
	v_dependents uuid[];
	v_duplicates uuid[];
begin
	loop
		v_edges := pgqueue._memberships(p_namespace, v_members, true, false, null, null);
		exit when v_edges is null;
		select array_agg(distinct e.task_id) into v_members
		from unnest(v_edges) e
		cross join lateral (
			select o.status, pgqueue._waits(o.waits_for, o.also_waits_for) as waits from pgqueue.task o
			where o.namespace = p_namespace and o.id = e.task_id
			limit 1
		) t
		where t.status = 'DISCARDED' and pgqueue._member_wait(e.awaited_id) = any (t.waits)
			and e.task_id not in (select unnest(v_dependents));
		v_dependents := v_dependents || v_members;
	end loop;
	select array_agg(d.task_id order by d.task_id) into v_duplicates
	from pgqueue._explain_duplicates(p_namespace, v_dependents, p_now) d
	where d.holder_id is null and d.newer_id is not null;
	if v_duplicates is not null then
		raise warning '% of the dependent tasks that are revived with their members are duplicates, such as task %',
			cardinality(v_duplicates), v_duplicates[1];
	end if;
end
$$;
