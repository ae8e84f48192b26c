-- For replace_originals: raises an error if discarding the locked tasks p_task_ids and enqueuing new ones would do more than correct them.
-- An edit or a copy handles each of these cases.
create or replace function pgqueue._check_originals(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns void
language plpgsql
stable
as $$
declare
	v_id uuid;
	v_problem text;
begin
	select e.task_id, case
		when e.earlier_copy_id is not null then 'it has a copy already'
		else 'the new task would lack its ' || array_to_string(array_remove(e.state, 'window key'), ' and ') end
	into v_id, v_problem
	from pgqueue._explain_copies(p_namespace, p_task_ids, p_now) e
	where e.earlier_copy_id is not null or array_remove(e.state, 'window key') <> '{}'
	limit 1;
	if v_id is null then
		select i.id, 'discarding it would enqueue a failure task' into v_id, v_problem
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.name, o.status from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t
		where t.status = 'READY'
			and (select y.on_failure_discarded from pgqueue.task_type y where y.namespace = p_namespace and y.name = t.name limit 1)
		limit 1;
	end if;
	if v_id is null then
		select i.id, 'the next task of its sequence is not replaced, and would overtake it' into v_id, v_problem
		from unnest(p_task_ids) i (id)
		cross join lateral {{ template "entry of" "i.id" }} e
		cross join lateral (
			select n.task_id from pgqueue.sequence_entry n
			where n.namespace = p_namespace and n.key = e.key and n.number > e.number and (n.task_id is not null) is true
			order by n.number
			limit 1
		) s
		left join unnest(p_task_ids) r (id) on r.id = s.task_id
		where r.id is null
		limit 1;
	end if;
	if v_id is not null then
		raise exception using errcode = 'PQ009', detail = jsonb_build_object('task_id', v_id)::text,
			message = format('invalid state: cannot replace task %s, %s', v_id, v_problem), hint = 'Edit or copy that task instead.';
	end if;
end
$$;
