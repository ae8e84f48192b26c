{{- $columns := `o.id, o.name, o.queue, o.status, o.attempt, o.run_after, o.waits_for, o.suspended_in, o.lease_number` -}}
-- Returns the newest p_limit retrying tasks, each with the end of its last attempt. p_since, p_task_name and p_queue are optional filters.
-- The output "truncated" is true if more tasks match, or may match.
--
-- No index lists these tasks, because every enqueue and claim would pay for it. But each is in both task_live and the table attempt, so
-- _search_step can skip both the pending tasks that never failed and the archived tasks that did. Only where many of both kinds alternate
-- must the search read them. It then gives up after a limited number, and looks among the most recently requeued tasks for the rest.
create or replace function pgqueue._retrying_tasks(
	p_namespace text, p_since timestamptz, p_task_name text, p_queue text, p_limit integer, out tasks pgqueue._failed_task[],
	out truncated boolean)
returns record
language plpgsql
stable
as $$
declare
	v_first constant uuid := uuid '00000000-0000-0000-0000-000000000000';
	v_before uuid := uuid 'ffffffff-ffff-ffff-ffff-ffffffffffff';
	v_budget integer := 2 * greatest(p_limit, 10000); -- how many more tasks that are not retrying the search may pass
	v_ids uuid[];
	v_next uuid;
	v_oldest uuid;
	v_retrying integer;
	v_found pgqueue._failed_task[];
begin
	tasks := '{}';
	loop
		truncated := v_budget <= 0;
		if truncated then
			v_next := null;
			v_ids := array(
				select t.id from pgqueue.task_live t
				where t.namespace = p_namespace and t.claimable and t.requeued_at is not null
				order by t.requeued_at desc
				limit greatest(p_limit, 10000));
		else
			select s.live, s.next_id into v_ids, v_next from pgqueue._search_step(p_namespace, v_first, v_before, true, false, '{}') s;
		end if;
		v_oldest := coalesce(v_next, v_first);
		select count(*)::integer, array_agg(row(t.id, t.name, t.queue, t.status, a.finished_at)::pgqueue._failed_task order by t.id desc)
			filter (where a.finished_at >= coalesce(p_since, '-infinity'))
		into v_retrying, v_found
		from (
			select l.*
			from unnest(v_ids) i (id)
			cross join lateral (
				select {{ $columns }}
				from pgqueue.task_live o where o.namespace = p_namespace and o.id between i.id and i.id order by o.id limit 1
			) l
			where i.id < v_before
			union all
			(select {{ $columns }}
			from pgqueue.task_live o where v_ids is null and o.namespace = p_namespace and o.id >= v_oldest and o.id < v_before
			order by o.id offset 0)
		) t
		left join lateral (
			select n.finished_at from pgqueue.attempt n
			where n.namespace = p_namespace and n.task_id = t.id
				and t.name = coalesce(p_task_name, t.name) and t.queue = coalesce(p_queue, t.queue)
			order by n.lease_number desc
			limit 1
		) a on true
		where pgqueue._in_states('{RETRYING}', t.status, t.attempt, t.run_after, t.waits_for, t.suspended_in = t.lease_number, null);
		tasks := tasks || v_found;
		exit when v_next is null or cardinality(tasks) > p_limit;
		v_budget := v_budget - ({{ template "search step" }} - v_retrying);
		v_before := v_next;
	end loop;
	truncated := truncated or cardinality(tasks) > p_limit;
	tasks := tasks[:p_limit];
end
$$;
